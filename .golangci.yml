version: "2"
linters:
  default: none
  enable: [errcheck, govet, staticcheck, unused, ineffassign, errorlint, copyloopvar, modernize, misspell, nolintlint, depguard, forbidigo, sloglint, usetesting, revive]
  settings:
    errcheck:
      exclude-functions: [fmt.Fprint, fmt.Fprintf, fmt.Fprintln]
    forbidigo:
      forbid:
        - pattern: ^(unix|syscall)\.Flock$
          msg: use internal/filelock
    nolintlint:
      require-explanation: true
    revive:
      rules:
        - name: package-comments
        - name: exported
    sloglint:
      static-msg: true
      key-naming-case: snake
    depguard:
      rules:
        exec:
          files: ["!**/hostagent/**", "!**/bootstrap/**", "!**/controller/inventory/**", "!**/controller/lang/template/**", "!**/internal/locale/**", "!**/controller/lang/vars/**", "!**/controller/lang/vault/**", "!**/controller/union/**", "!**/controller/lock/**", "!**/controller/plugins/**", "!**/controller/run/**", "!**/controller/cli/**", "!**/controller/record/recording/**", "!**/controller/server/executor/**", "!**/controller/server/projects/**", "!**/controller/server/osuser/**", "!**/controller/server/secrets/**", "!**/internal/pyshim/**", "!**/internal/testkit/**", "!**/internal/rules/**", "!**/cmd/**", "!**/e2e/**", "!$test"]
          deny:
            - pkg: os/exec
              desc: only the packages that this rule exempts in .golangci.yml start processes
  exclusions:
    rules:
      - path: internal/filelock/
        linters: [forbidigo]
formatters:
  enable: [gofumpt, goimports]
  settings:
    gofumpt:
      module-path: volant
    goimports:
      local-prefixes: [volant]
issues:
  max-issues-per-linter: 0
  max-same-issues: 0
