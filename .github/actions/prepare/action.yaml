name: Prepare
description: Gives a job in a container what a developer's machine has.
runs:
  using: composite
  steps:
    # The checkout belongs to the runner's user, and the job runs as root.
    - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      shell: bash
    - uses: mamba-org/setup-micromamba@v3
      with:
        init-shell: none
    - run: make deps
      shell: bash
