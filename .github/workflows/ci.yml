name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  job:
    name: ${{ matrix.job }}
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        job: [lint, test, promises, store]
    # The tests install Debian's packages, and start systemd hosts in namespaces. Their overlay
    # mounts need directories that are not on an overlay themselves.
    container:
      image: golang:1.26-bookworm
      options: --privileged --init
      volumes: [/tmp, /var/tmp, /var/cache/volant-lab]
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the linters compare with the released commits
          persist-credentials: false
      - name: Let git use the checkout, which another user owns
        run: git config --system --add safe.directory '*'
      - run: .ci/run ${{ matrix.job }}
      - uses: actions/upload-artifact@v4
        if: ${{ !cancelled() }}
        with:
          name: results-${{ matrix.job }}
          path: |
            .cache/results/*.json
            .cache/results/*.flaky
          include-hidden-files: true
          if-no-files-found: ignore

  report:
    needs: job
    if: ${{ !cancelled() }}
    runs-on: ubuntu-24.04
    container: golang:1.26-bookworm
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v5
        with:
          path: .cache/results
          merge-multiple: true
      - run: .ci/run report
