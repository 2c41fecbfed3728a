# Publishes a release for a tag such as v0.2.0: wheels and source on PyPI, an image, and the documentation.
# PyPI needs a trusted publisher for this workflow. GitHub Pages has to be enabled for Actions, and its environment
# `github-pages` has to allow the tags `v*` (Settings, Environments). After a failure, run the failed jobs again.
name: Release
on:
  push: {tags: ["v*"]}
permissions: {contents: read}
jobs:
  test:
    uses: ./.github/workflows/ci.yml

  build:
    runs-on: ubuntu-24.04
    container:
      image: python:3.14-bookworm # its glibc decides with which systems the wheels work
      options: --init --cap-add SYS_PTRACE
    steps:
      - uses: actions/checkout@v4
      - run: apt-get update && apt-get install -y libssl-dev zlib1g-dev g++-aarch64-linux-gnu qemu-user-static nftables
      - uses: mamba-org/setup-micromamba@v2 # for the compiler and the servers
      - run: .ci/install-gcc /opt/gcc && echo /opt/gcc/bin >>"$GITHUB_PATH"
      - run: pip install uv && uv python install 3.15 && echo "$HOME/.local/bin" >> "$GITHUB_PATH"
      - name: The tag is the version
        run: test "$GITHUB_REF_NAME" = "v$(sed -n 's/^__version__ = "\(.*\)"/\1/p' ycsbpy/version.py)"
      - run: .ci/release
        env: {CC: gcc, CXX: g++}
      - uses: actions/upload-artifact@v4
        with: {name: dist, path: dist}

  publish:
    needs: [test, build]
    runs-on: ubuntu-24.04
    environment: release
    permissions: {contents: write, id-token: write, packages: write}
    steps:
      - uses: actions/checkout@v4
      - uses: actions/download-artifact@v4
        with: {name: dist, path: dist}
      - uses: docker/setup-qemu-action@v3
      - uses: docker/setup-buildx-action@v3
      - uses: docker/login-action@v3
        with: {registry: ghcr.io, username: "${{ github.actor }}", password: "${{ github.token }}"}
      - run: echo "IMAGE=ghcr.io/${GITHUB_REPOSITORY,,}" >> "$GITHUB_ENV" # names of images are in lower case
      - uses: docker/build-push-action@v6
        with:
          context: .
          file: Containerfile
          platforms: linux/amd64,linux/arm64
          push: true
          build-args: WHEELS=dist
          tags: ${{ env.IMAGE }}:${{ github.ref_name }}
      - run: |
          gh release view "$GITHUB_REF_NAME" ||
            gh release create "$GITHUB_REF_NAME" dist/* --verify-tag --notes-file CHANGELOG.md
        env: {GH_TOKEN: "${{ github.token }}"}
      - run: rm dist/hdrhistogram-* # this one belongs to others
      - uses: pypa/gh-action-pypi-publish@release/v1
        with: {skip-existing: true}

  documentation:
    needs: [publish]
    runs-on: ubuntu-24.04
    environment: github-pages
    permissions: {contents: read, pages: write, id-token: write}
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-python@v5
        with: {python-version-file: .python-version}
      - run: pip install 'mkdocs<2' mkdocs-material && mkdocs build
      - uses: actions/upload-pages-artifact@v3
        with: {path: build/site}
      - uses: actions/deploy-pages@v4
