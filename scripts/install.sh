#!/usr/bin/env bash
# install.sh PROGRAM DIR [PREFIX]: installs PROGRAM with its links, man pages, completions, manual and examples below DIR. PREFIX (/usr) is
# the path of DIR on the system that uses the files. If PROGRAM is for another machine, HELPER names a build for this one, which writes the
# man pages and completions. --remove instead of PROGRAM removes the files.
# SITE names the output of site.sh. Without it, the manual is installed only as Markdown.
set -euo pipefail
program=$1 prefix=$2 root=$(dirname "$0")/..
files=(bin/volant bin/volant-agent share/bash-completion/completions/volant share/zsh/site-functions/_volant
  share/fish/vendor_completions.d/volant.fish)
if [ "$program" = --remove ]; then
  rm -f "${files[@]/#/$prefix/}" "$prefix"/share/man/man1/volant.1.gz "$prefix"/share/man/man1/volant-*.1.gz "$prefix/share/man/man8/volant-agent.8.gz"
  rm -rf "$prefix/share/doc/volant"
  exit
fi
helper=$(realpath "${HELPER:-$program}") work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
ln -s "$helper" "$work/volant-agent" # the program's other half, with a manual of its own
"$helper" manual --man "$work/man"
"$work/volant-agent" manual --man "$work/man"
gzip -n9 "$work"/man/*
umask 022
put() { install -D -m "$1" "$2" "$prefix/$3"; }
put 755 "$program" bin/volant
ln -sfn volant "$prefix/bin/volant-agent"
for page in "$work"/man/*.gz; do
  name=${page##*/} section=${page%.gz}
  put 644 "$page" "share/man/man${section##*.}/$name"
done
i=2
for shell in bash zsh fish; do
  "$helper" completion "$shell" > "$work/completion"
  put 644 "$work/completion" "${files[i]}"
  i=$((i + 1))
done
(cd "$root/contrib" && find . -name __pycache__ -prune -o -type f -print) |
  while read -r file; do put 644 "$root/contrib/$file" "share/doc/volant/examples/$file"; done
(cd "$root" && find README.md CHANGELOG.md CONTRIBUTING.md SECURITY.md LICENSE docs -name '*.md' -o -name '*.svg' -o -name LICENSE) |
  while read -r file; do put 644 "$root/$file" "share/doc/volant/$file"; done
ln -sfn examples "$prefix/share/doc/volant/contrib" # as pages link to them
alerts=$(< "$root/contrib/volant-alerts.yml") runbook=file://$(realpath -ms "${3:-/usr}/share/doc")
html=$prefix/share/doc/volant/html
rm -rf "$html"
if [ -n "${SITE:-}" ]; then
  cp -R "$SITE" "$html"
  chmod -R u=rwX,go=rX "$html"
else
  alerts=${alerts//"html/reference/runbook.html"/"docs/reference/runbook.md"}
fi
printf '%s\n' "${alerts//"file:///usr/share/doc"/"$runbook"}" > "$prefix/share/doc/volant/examples/volant-alerts.yml"
