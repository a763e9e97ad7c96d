name: A missing feature or page
description: Something that you cannot do, or cannot find in the manual.
labels: [enhancement]
body:
  - type: textarea
    attributes:
      label: What you want to achieve
      description: Describe the task, and what you do today instead.
    validations:
      required: true
  - type: textarea
    attributes:
      label: How it could look
      description: A command, a call, or how another database does it.
