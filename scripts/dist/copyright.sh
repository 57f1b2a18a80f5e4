#!/usr/bin/env bash
# copyright.sh GOOS: prints the licenses of volant and of what is linked into it, which must be distributed with the program.
set -euo pipefail
cd "$(dirname "$0")/../.."
export LC_ALL=C
cat << 'END'
Volant is free software: you can redistribute it and modify it under the terms of the GNU General Public License, version 3 or (at
your option) any later version. Debian has its text in /usr/share/common-licenses/GPL-3, others in the file LICENSE beside this one.

The program contains the Go library and the modules below.
END
printf '\n===== Go\n\n'
cat "$(go env GOROOT)/LICENSE"
modules() { CGO_ENABLED=0 go list -deps -f '{{with .Module}}{{if not .Main}}{{.Path}} {{(or .Replace .).Version}} {{.Dir}}{{end}}{{end}}' "$1"; }
{ GOOS=$1 modules ./cmd/volant && GOOS=linux modules ./cmd/volant-agent; } | sort -u | while read -r path v dir; do
  printf '\n===== %s %s\n\n' "$path" "$v"
  find "$dir" -maxdepth 1 -type f '(' -iname 'licen[cs]e*' -o -iname 'copying*' -o -iname 'notice*' ')' | sort | xargs -d '\n' cat
done
