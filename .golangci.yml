version: "2"

# In `make check`, the linters get only the CPU time that the tests leave.
run:
  timeout: 30m

# internal/arch holds the rules that are ours; these are the ones that are
# everybody's.
linters:
  default: none
  enable:
    - asciicheck
    - bidichk
    - bodyclose
    - containedctx
    - copyloopvar
    - durationcheck
    - errcheck
    - errorlint
    - exhaustive
    - exptostd
    - fatcontext
    - forbidigo
    - gocheckcompilerdirectives
    - gochecknoinits
    - gocyclo
    - govet
    - ineffassign
    - loggercheck
    - makezero
    - mirror
    - misspell
    - nilerr
    - nolintlint
    - nosprintfhostport
    - promlinter
    - reassign
    - sloglint
    - staticcheck
    - unconvert
    - unused
    - wastedassign
    - whitespace
  settings:
    errcheck:
      exclude-functions:
        - (io.Closer).Close
        - (net.Conn).Close
        - (net.Listener).Close
        - (net.PacketConn).Close
        - (*os.File).Close
        - (*net.conn).Close
        - (*net.TCPConn).Close
        - (*net.UDPConn).Close
        - (*net.UnixConn).Close
        - (*github.com/google/renameio/v2.PendingFile).Cleanup
        - os.RemoveAll
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
    exhaustive: # a new constant of these must not silently mean one of the others
      only-types:
        - meridian/routing.Health
        - meridian/routing.Method
        - meridian/routing.TargetKind
        - meridian/routing.tableKind
    forbidigo:
      forbid:
        - pattern: ^synctest\.Test$
          msg: breaks the race detector now and then; use clocktest.Bubble
        - pattern: ^(slog\.(Default|SetDefault)|prometheus\.(MustRegister|DefaultRegisterer|DefaultGatherer)|http\.(DefaultClient|DefaultServeMux|HandleFunc))$
          msg: is state of the whole process, which may hold two nodes; take it as a parameter
    gocyclo:
      min-complexity: 15
    govet:
      enable-all: true
      disable:
        - fieldalignment
        - shadow
    nolintlint:
      require-explanation: true
      require-specific: true
    sloglint:
      no-global: all
      static-msg: true
      msg-style: lowercased
      key-naming-case: snake
    staticcheck:
      checks: ["all", "-ST1000", "-ST1003", "-ST1020", "-ST1021", "-ST1022", "-QF1001", "-QF1008"]
  exclusions:
    generated: strict
    rules:
      - path: _test\.go|^e2e/harness/
        linters: [bodyclose, containedctx, errcheck, gocyclo, promlinter]
      - path: _test\.go|^e2e/harness/
        linters: [forbidigo]
        text: state of the whole process
      - path: ^internal/testing/clocktest/
        linters: [forbidigo]

formatters:
  enable:
    - gofumpt
  settings:
    gofumpt:
      module-path: meridian

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
