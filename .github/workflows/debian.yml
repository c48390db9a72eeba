# Runs a command as root on Debian, with what the tests need of the kernel. The other workflows call it.
name: debian

on:
  workflow_call:
    inputs:
      command:
        type: string
        required: true
      release:
        description: The code name of the Debian release
        type: string
        default: bookworm

permissions:
  contents: read

jobs:
  run:
    runs-on: ubuntu-latest
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the tests build the last release
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2 # for lab/outside.sh
        with:
          micromamba-binary-path: ${{ runner.temp }}/bin/micromamba
          init-shell: none
      # A container can do neither. Linux's default limits are too low for many hosts with systemd.
      - name: Load modules, and raise the limits that all namespaces share
        run: |
          sudo modprobe -a br_netfilter dummy fuse macvlan nf_conntrack nf_tables overlay tcp_diag tun veth xfrm_user
          sudo sysctl fs.inotify.max_user_instances=8192 net.ipv{4,6}.neigh.default.gc_thresh{2,3}=16384
      # The tests install Debian's packages and boot its kernel. They make namespaces, mounts and control groups, and their
      # overlays need a /tmp that is no overlay itself.
      - name: ${{ inputs.command }}
        env:
          COMMAND: ${{ inputs.command }}
          RELEASE: ${{ inputs.release }}
        run: >
          docker run --rm --privileged --init --cgroupns=host -e CI=true -e GOTOOLCHAIN=auto
          -v /tmp -v "$PWD:/src" -v "$RUNNER_TEMP/bin/micromamba:/usr/local/bin/micromamba:ro" -w /src
          "golang:1.26-$RELEASE" sh -c "git config --system --add safe.directory /src && $COMMAND"
