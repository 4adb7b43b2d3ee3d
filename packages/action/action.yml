name: Set up Kafka Playground
description: Downloads kafka-playground from a release, and puts it on the PATH.
inputs:
  version:
    description: The tag of a release, such as v0.1.0. The default is the latest release.
    default: ""
runs:
  using: composite
  steps:
    - shell: bash
      env:
        GH_TOKEN: ${{ github.token }}
        REPOSITORY: ${{ github.action_repository || github.repository }}
        VERSION: ${{ inputs.version }}
      run: bash "$GITHUB_ACTION_PATH/install.sh"
