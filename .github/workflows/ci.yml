name: CI

on:
  push:
    branches: [main]
    tags: ["v*"]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    # The tests install Debian packages, and create namespaces and mounts. Their hosts are overlay
    # filesystems, whose upper layers cannot be on the container's own overlay.
    container:
      image: node:26-bookworm
      options: --privileged --init --volume /tmp --volume /var/tmp
    env:
      FULL_SUITE: ${{ github.event_name == 'schedule' || github.event_name == 'workflow_dispatch' }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - name: Prepare the container
        run: |
          chown -R root: .
          echo 0 >/proc/sys/kernel/apparmor_restrict_unprivileged_userns
      - if: env.FULL_SUITE == 'false'
        run: .ci/run
      - if: env.FULL_SUITE == 'true'
        run: npm run test:all -- --provision

  artifacts:
    if: github.ref_type == 'tag'
    needs: test
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    container: node:26-bookworm
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Check that the tag, package.json and the changelog agree
        run: |
          version=$(node -p 'require("./package.json").version')
          test "$GITHUB_REF_NAME" = "v$version"
          grep "^## $version ([0-9-]*)$" CHANGELOG.md
      - run: apt-get update && apt-get install -y gcc-aarch64-linux-gnu
      - name: Download the runtimes that the archive ships
        run: |
          version=$(node --version)
          curl --fail --remote-name-all --create-dirs --output-dir build/node-dist \
            "https://nodejs.org/dist/$version/SHASUMS256.txt" \
            "https://nodejs.org/dist/$version/node-$version-linux-{x64,arm64}.tar.xz"
      - run: make release NODE_DIST=build/node-dist
      - name: Check that the package runs
        run: npm install -g ./build/release/*.tgz && dsh true && dshctl --version
      - uses: actions/upload-artifact@v6
        with:
          name: dsh-${{ github.ref_name }}
          path: build/release
          if-no-files-found: error
