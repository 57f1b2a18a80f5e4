#!/usr/bin/env bash
# lint.sh: gofmt and shellcheck check everything.
# golangci-lint, which includes go vet, checks Go lines newer than commit 4848190. ruff checks
# Python files added after commit a5dd2967, and mypy those of them that are not tests. `lint.sh tools` only installs the linters.
# internal/rules/style checks lines newer than commit 76aefd67, and actionlint the workflows.
set -euo pipefail
cd "$(dirname "$0")/.."
export CGO_ENABLED=0 GOFLAGS="${GOFLAGS:-} -trimpath -buildvcs=false" # as make build, whose cache then serves
# git stops looking for renames in a large diff, and a moved file would count as new.
export GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0=diff.renameLimit GIT_CONFIG_VALUE_0=0
go_since=4848190 python_since=a5dd2967 style_since=76aefd67
golangci=v2.15.0 ruff=0.17.8 mypy=2.5.0 actionlint=v1.7.12
tools=$PWD/.cache/tools/$golangci-$ruff-$mypy-$actionlint

# Most of golangci-lint is linters that are turned off, and optimizing them takes longer than
# running the others.
unoptimized='-N -l -dwarf=false'
if [ ! -x "$tools/golangci-lint" ]; then
  echo "lint: installing golangci-lint $golangci in $tools"
  GOBIN=$tools go install -gcflags="github.com/...=$unoptimized" -ldflags '-s -w' "github.com/golangci/golangci-lint/v2/cmd/golangci-lint@$golangci"
fi
if [ ! -x "$tools/actionlint" ]; then
  echo "lint: installing actionlint $actionlint in $tools"
  GOBIN=$tools go install -ldflags '-s -w' "github.com/rhysd/actionlint/cmd/actionlint@$actionlint"
fi
if [ ! -x "$tools/python/bin/mypy" ]; then
  echo "lint: installing ruff $ruff and mypy $mypy in $tools"
  .cache/reference/bin/python -m venv "$tools/python"
  "$tools/python/bin/pip" install -q --disable-pip-version-check "ruff==$ruff" "mypy==$mypy"
fi
[ "${1-}" != tools ] || exit 0

for commit in $go_since $python_since $style_since; do
  git cat-file -e "$commit^{commit}" 2>/dev/null || { echo "lint: this clone lacks commit $commit: run git fetch --unshallow" >&2; exit 1; }
done
go_since=$(scripts/baseline.sh $go_since)
python_since=$(scripts/baseline.sh $python_since)
style_since=$(scripts/baseline.sh $style_since)
failed=()
check() {
  local start=$SECONDS
  "${@:2}" || failed+=("$1")
  echo "lint: $1 took $((SECONDS - start)) s"
}
files() { git ls-files -z --cached --others --exclude-standard "$@"; }
formatted() { files '*.go' | xargs -0 gofmt -l | awk '{ print $0 ": not formatted with gofmt" } END { exit NR > 0 }'; }
shell() { files '*.sh' .ci/run ':!*/testdata/*' | xargs -0 shellcheck --severity=warning; }
# new_python COMMAND...: runs it on the added Python files that $except does not match. A renamed file is not new.
new_python() {
  { git diff -z --name-only --find-renames --diff-filter=A "$python_since" -- '*.py'; git ls-files -z --others --exclude-standard '*.py'; } |
    { grep -zvE "${except:-^$}" || true; } | xargs -0 -r "$tools/python/bin/$1" "${@:2}"
}

check gofmt formatted
check shellcheck shell
check actionlint "$tools/actionlint"
check site scripts/site.sh check
check style go run ./internal/rules/style "$style_since"
check ruff new_python ruff check --quiet
except='(^|/)(testdata/|test_[^/]*$)' check mypy new_python mypy
check golangci-lint env GOGC=300 "$tools/golangci-lint" run --allow-serial-runners --new-from-rev="$go_since"
if [ ${#failed[@]} -gt 0 ]; then
  echo "lint: failed: ${failed[*]}" >&2
  exit 1
fi
echo "lint: passed"
