- hosts: all
  gather_facts: false
  tasks:
    - ansible.builtin.raw: uname
    - ansible.builtin.raw: uname
    - ansible.builtin.raw: uname
    - ansible.builtin.raw: uname
    - ansible.builtin.raw: uname
