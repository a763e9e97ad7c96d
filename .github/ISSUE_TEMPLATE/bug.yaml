name: A fault
description: Something fails, or gives a wrong result.
labels: [bug]
body:
  - type: markdown
    attributes:
      value: If the fault could expose or destroy somebody's data, report it in private, as SECURITY.md says. Remove keys and passwords from all that you paste.
  - type: textarea
    attributes:
      label: What you did
      description: The commands or code, and the smallest data that shows the fault. `vicinal describe -c NAME` prints a collection's schema.
    validations:
      required: true
  - type: textarea
    attributes:
      label: What happened, and what you expected
      description: Paste the whole error, and the server's log from that time.
    validations:
      required: true
  - type: input
    attributes:
      label: Version and system
      description: The output of `vicinal --version`, your client, the operating system and CPU, and the number of nodes.
    validations:
      required: true
