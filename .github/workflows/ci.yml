# Runs make test and the parts of make ci side by side. The jobs run as root in a privileged Debian container,
# because the targets install Debian's packages, and the tests create network namespaces.
name: ci

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  # The list comes from the program that runs make ci, so a new part gets its job without a change here.
  parts:
    runs-on: ubuntu-latest
    container: golang:1.27-bookworm
    timeout-minutes: 10
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - id: list
        run: |
          names=$(make -s ci-parts)
          echo "names=$names" >>"$GITHUB_OUTPUT"

  test:
    runs-on: ubuntu-latest
    container:
      image: golang:1.27-bookworm
      options: --privileged --init
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Let root use the runner's clone
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: make test
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs-test
          path: build/logs

  ci:
    needs: parts
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.parts.outputs.names) }}
    runs-on: ubuntu-latest
    container:
      image: golang:1.27-bookworm
      options: --privileged --init
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # The compatibility check and the lab build earlier releases.
          persist-credentials: false
      - name: Let root use the runner's clone
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: make ci PART="$PART"
        env:
          PART: ${{ matrix.part }}
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs-${{ matrix.part }}
          path: build/logs
