# Checks every change. For a tag such as v1.0.0, it also makes the release, tries it, and attaches it to a draft.
name: CI

on:
  push:
    branches: [main]
    tags: ["v*"]
  pull_request:

permissions:
  contents: read

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    container:
      # The programs need the glibc that they are linked with, so they are built on the oldest supported Debian.
      image: rust:1.100-bookworm
      # Tests make network namespaces, and --init reaps the processes that they kill.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      # .ci/run installs its other tools itself, some of them with micromamba.
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
          micromamba-binary-path: /usr/local/bin/micromamba
      - name: Prepare
        run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          rustup component add clippy rustfmt llvm-tools
          apt-get update
          apt-get install --yes --no-install-recommends debhelper python3-pip python3-venv
      - run: .ci/run
      - if: github.ref_type == 'tag'
        run: scripts/package
      - if: github.ref_type == 'tag'
        uses: actions/upload-artifact@v4
        with:
          name: release
          path: target/package
          if-no-files-found: error

  release:
    if: github.ref_type == 'tag'
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v4
        with:
          name: release
          path: target/package
      - name: Check that the tag names the program's version
        run: ls target/package/spacegrid_"${GITHUB_REF_NAME#v}"_*.deb
      - name: Try the archive and the package
        run: |
          sudo apt-get update
          sudo apt-get install --yes debian-archive-keyring debootstrap systemd-container
          sudo scripts/try-package
      - name: Draft the release
        run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes-file CHANGELOG.md target/package/*
        env:
          GH_TOKEN: ${{ github.token }}
