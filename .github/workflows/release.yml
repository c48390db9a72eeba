# A tag such as v1.2.0 becomes a release with the packages, what is in them, the image, and checksums.
# The program has to have that version, and the tests have to pass.
name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  version:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      - run: .ci/check-tag "$GITHUB_REF_NAME"

  test:
    needs: version
    uses: ./.github/workflows/test.yml

  test-all:
    needs: version
    uses: ./.github/workflows/debian.yml
    with:
      command: make test-all

  release:
    needs: [version, test, test-all]
    permissions:
      contents: write
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
      - run: make vuln release
      - name: Build the image, and see that it runs
        run: |
          version=${GITHUB_REF_NAME#v}
          docker build -t "solovip:$version" -f deploy/container/Containerfile .
          docker run --rm --network none "solovip:$version" --version
          cd dist
          docker save -o "solovip-image_${version}_amd64.tar" "solovip:$version"
          gzip -n solovip-image_*.tar
          sha256sum solovip-image_*.tar.gz >>SHA256SUMS
      - run: gh release create "$GITHUB_REF_NAME" --generate-notes dist/*.deb dist/*.rpm dist/*.json dist/*.tar.gz dist/SHA256SUMS
        env:
          GH_TOKEN: ${{ github.token }}
