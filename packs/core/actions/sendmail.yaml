---
name: sendmail
description: Hands an email, with optional attachments, to the node's sendmail program.
runner_type: local-shell-script
enabled: true
entry_point: send_mail/send_mail
parameters:
  sendmail_binary:
    description: Program that gets the message on stdin, without arguments. "None" runs "sendmail -t -i" from the PATH.
    position: 0
    required: false
    type: string
    default: None
  from:
    description: Address in the From header. A name without @ gets the node's host name appended.
    position: 1
    required: false
    type: string
    default: stanley
  to:
    description: Addresses in the To header, separated by commas or line breaks.
    position: 2
    required: true
    type: string
  subject:
    description: Subject line. Line breaks are removed.
    position: 3
    required: true
    type: string
  send_empty_body:
    description: When off, a blank body sends nothing and the execution still succeeds.
    position: 4
    required: false
    type: boolean
    default: true
  content_type:
    type: string
    description: Media type of the body, such as text/plain or text/html. The character set is always UTF-8.
    default: text/html
    position: 5
  body:
    description: Text of the message. A line that names the sending node is appended.
    position: 6
    required: true
    type: string
  sudo:
    immutable: true
  attachments:
    description: Paths on the node to attach, separated by commas or line breaks. Missing files are skipped with a warning.
    position: 7
    required: false
    type: string
  files:
    description: Uploaded files, or files that earlier tasks wrote, to attach.
    position: 8
    type: array
    items:
      type: file
