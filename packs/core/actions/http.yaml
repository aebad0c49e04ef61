---
name: http
description: Calls a URL and returns the response's status code, headers and body. A mapping is sent as JSON, and JSON is parsed.
runner_type: http-request
enabled: true
parameters:
  auth:
    description: >-
      Leave empty, since any text here fails the request. Use username and password, or put a token in headers.
    type: string
  body:
    description: >-
      Text of the request, or a mapping or list to send as JSON. With the header Content-Type: application/json, a text
      must parse as JSON.
    # StackStorm's client needs a single type.
    type: string
    anyOf: [{type: string}, {type: object}, {type: array}, {type: "null"}]
  file_content:
    description: Text to upload as a file in a multipart form, instead of body. Needs file_name.
    type: string
  file_content_type:
    description: Media type of file_content, such as text/csv.
    type: string
  file_name:
    description: Name of the uploaded file and of its form field, such as report.csv. Needs file_content.
    type: string
  file_path:
    description: Has no effect. To upload a file, set file_name and file_content.
    type: string
  headers:
    description: >-
      Request headers by name, such as {"Authorization": "Bearer abc123"}.
    type: object
  method:
    description: Request method. Defaults to POST if there is a body or a file, and to GET otherwise.
    type: string
    enum:
    - HEAD
    - GET
    - POST
    - PUT
    - DELETE
    - OPTIONS
    - TRACE
    - PATCH
    - PURGE
  params:
    description: >-
      Values to append to the URL's query string, such as {"page": 2}. A list repeats its name for each item.
    type: object
  timeout:
    default: 60
    description: Seconds to wait for the connection, and then for each further part of the response.
    type: number
