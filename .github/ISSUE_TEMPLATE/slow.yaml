name: Slow, or a low recall
description: A search or a write takes too long, or misses rows.
labels: [performance]
body:
  - type: textarea
    attributes:
      label: The request and the data
      description: The request, the number of rows and dimensions, the embedding model, and what else the server does meanwhile.
    validations:
      required: true
  - type: textarea
    attributes:
      label: What you measured, and what you need
    validations:
      required: true
  - type: textarea
    attributes:
      label: The server's own view
      description: The output of `vicinal doctor`, and for a search that of `vicinal explain --analyze --details`. Both can show your filters' values.
      render: text
  - type: input
    attributes:
      label: Version and machine
      description: The output of `vicinal --version`, how it was built or installed, the cores and the memory.
    validations:
      required: true
