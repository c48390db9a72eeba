# Run by `make lint`. What a linter cannot hold is in internal/tidy.
version: "2"
linters:
  default: standard
  enable:
    - bidichk
    - containedctx
    - depguard
    - durationcheck
    - errname
    - errorlint
    - exhaustive
    - forbidigo
    - funlen
    - gochecknoglobals
    - gochecknoinits
    - gochecksumtype
    - godoclint
    - godot
    - interfacebloat
    - misspell
    - modernize
    - nilerr
    - noctx
    - nolintlint
    - promlinter
    - recvcheck
    - revive
    - sloglint
    - thelper
    - unconvert
    - unparam
    - usetesting
    - wastedassign
  settings:
    staticcheck:
      checks: [all]
    exhaustive:
      default-signifies-exhaustive: false
    funlen:
      lines: 70
      statements: -1
      ignore-comments: true
    interfacebloat:
      max: 5
    recvcheck:
      # The methods of a heap: container/heap's own examples have them on the value.
      exclusions: ["*.Len", "*.Less", "*.Swap"]
    nolintlint:
      require-explanation: true
      require-specific: true
    sloglint:
      no-mixed-args: true
      static-msg: true
      no-global: all
      # No handler of ours takes anything from a context.
    errorlint:
      errorf-multi: true
    revive:
      rules:
        - name: exported
        - name: package-comments
        - name: context-as-argument
        - name: error-strings
        - name: early-return
        - name: unused-parameter
        - name: var-naming
    forbidigo:
      analyze-types: true
      forbid:
        - pattern: ^time\.(Now|Since|Until|Sleep|After|AfterFunc|Tick|NewTimer|NewTicker)$
          msg: the core takes now as an argument; only the shell reads clocks
        - pattern: ^(math/)?rand\.
          msg: the core takes a seeded source
        - pattern: ^log\.
          msg: log with slog in the shell
        - pattern: ^os\.Exit$
          msg: cmd/solovip alone ends the program
    depguard:
      rules:
        core:
          list-mode: strict
          files:
            - "**/arbiter/*.go"
            - "**/vrrp/*.go"
            - "**/witness/*.go"
            - "**/fencing/*.go"
            - "**/lvs/*.go"
            - "**/checks/*.go"
            - "**/node/*.go"
            - "**/internal/diagnose/*.go"
            - "**/internal/shellword/*.go"
            - "!$test"
          allow:
            - bytes
            - cmp
            - container/heap
            - crypto/sha256
            - encoding/binary
            - encoding/hex
            - encoding/json
            - errors
            - fmt
            - hash/crc32
            - iter
            - maps
            - math$
            - math/bits
            - net/netip
            - reflect
            - slices
            - sort
            - strconv
            - strings
            - unicode$
            - time
            - github.com/solovip/solovip/arbiter
            - github.com/solovip/solovip/health$
            - github.com/solovip/solovip/internal/diagnose$
            - github.com/solovip/solovip/internal/shellword$
            - github.com/solovip/solovip/internal/format$
            - github.com/solovip/solovip/internal/bucket$
            - github.com/solovip/solovip/internal/succession$
            - github.com/solovip/solovip/vrrp$
            - github.com/solovip/solovip/witness$
            - github.com/solovip/solovip/fencing$
            - github.com/solovip/solovip/lvs$
            - github.com/solovip/solovip/permission$
            - github.com/solovip/solovip/status$
  exclusions:
    # The error of a deferred Close of what was only read.
    presets: [std-error-handling]
    rules:
      # The bans on clocks, chance and logs are the core's.
      - path-except: ^(arbiter|vrrp|witness|fencing|node|lvs|checks)/[^/]+\.go$
        linters: [forbidigo]
      - path: _test\.go$
        linters: [funlen, forbidigo, gochecknoglobals, noctx]
      # A test reads better with the names at the call, also when they are always the same.
      - path: _test\.go$
        linters: [unparam]
        text: always receives
      # A function literal is part of its test: failures are to name the line in it.
      - source: func\(t \*testing\.T[^()]*\)( \w+)? \{
        linters: [thelper]
        text: t\.Helper\(\)
issues:
  # All there are, not the first three of a kind.
  max-issues-per-linter: 0
  max-same-issues: 0
formatters:
  enable: [gofumpt, goimports]
