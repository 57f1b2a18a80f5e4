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
          files: ["!**/hostagent/**", "!**/bootstrap/**", "!**/controller/project/inventory/**", "!**/controller/project/lang/template/**", "!**/internal/locale/**", "!**/controller/project/lang/vars/**", "!**/controller/project/lang/vault/**", "!**/controller/project/union/**", "!**/controller/project/lock/**", "!**/controller/project/plugins/**", "!**/controller/engine/run/**", "!**/controller/cli/**", "!**/controller/report/record/recording/**", "!**/controller/server/work/executor/**", "!**/controller/server/setup/projects/**", "!**/controller/server/storage/osuser/**", "!**/controller/server/storage/secrets/**", "!**/internal/pyshim/**", "!**/internal/testkit/**", "!**/internal/rules/**", "!**/cmd/**", "!**/e2e/**", "!$test"]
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
