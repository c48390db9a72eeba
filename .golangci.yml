# Run by `make lint`. What a linter cannot hold is in internal/testing/tidy.
version: "2"
linters:
  default: standard
  enable:
    - bidichk
    - containedctx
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
        - pattern: ^time\.Sleep$
          msg: a test does not sleep; wait for the event itself, with a deadline
  exclusions:
    # The error of a deferred Close of what was only read.
    presets: [std-error-handling]
    rules:
      - path-except: _test\.go$
        linters: [forbidigo]
      - path: _test\.go$
        linters: [funlen, gochecknoglobals, noctx]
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
