# Publishes the files of `make release` when a tag such as v1.2.0 is pushed. The program has to have that version, and the tests
# have to pass. "Making a release" in CONTRIBUTING.md says what a maintainer has to supply.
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
      - name: Check for the signing key before the long tests
        env:
          HAS_KEY: ${{ secrets.RELEASE_KEY != '' }}
        run: |
          if [ "$HAS_KEY" != true ]; then
            echo "The repository has no secret RELEASE_KEY. See 'Making a release' in CONTRIBUTING.md." >&2
            exit 1
          fi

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
      - run: sudo apt-get update && sudo apt-get install -y --no-install-recommends apt-utils rpm skopeo umoci
      - run: make vuln
      - name: Build and sign
        env:
          RELEASE_KEY: ${{ secrets.RELEASE_KEY }}
        run: |
          printf '%s\n' "$RELEASE_KEY" | gpg --batch --import
          fingerprint=$(gpg --list-secret-keys --with-colons | awk -F : '$1 == "fpr" { print $10; exit }')
          make release SIGNING_KEY="${fingerprint:?the secret RELEASE_KEY contains no secret key}"
      - name: Publish
        working-directory: dist
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          awk '{ print $2 }' SHA256SUMS |
            xargs gh release create "$GITHUB_REF_NAME" --verify-tag --generate-notes SHA256SUMS SHA256SUMS.asc solovip-key.asc
