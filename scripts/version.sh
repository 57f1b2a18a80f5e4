#!/bin/sh
# Prints the version of this tree, as wire.Release does for a plain go build: the number in wire/release.go with the time and hash of the
# commit, such as 1.2.3-20260102150405-0123456789ab, or 1.2.3-devel if the commit is unknown. A tag of that number or a later one, such as
# v1.2.3 or v1.2.3-rc.1, names its commit, and the commits after it are named as by the go command: 1.2.4-0.20260102150405-0123456789ab.
# A source package has its version in a file.
cd "$(dirname "$0")/.." || exit 1
if [ -f VERSION ]; then exec cat VERSION; fi
constant() { sed -n "s/^const $1 = \"\(.*\)\"\$/\1/p" wire/release.go; }
number=$(constant Number)
if [ ! -e .git ] || ! commit=$(git rev-parse --short=12 HEAD 2> /dev/null); then
	archived=$(constant archived)
	time=$(date -u -d "${archived% *}" +%Y%m%d%H%M%S 2> /dev/null) || { echo "$number-devel"; exit; }
	printf '%s-%s-%.12s\n' "$number" "$time" "${archived#* }"
	exit
fi
tags() {
	newest=$(git -c versionsort.suffix=- tag --sort=-v:refname --list 'v[0-9]*.[0-9]*.[0-9]*' "$@" | grep -Ex 'v[0-9]+\.[0-9]+\.[0-9]+(-rc\.[0-9]+)?' | head -n 1)
	if printf '%s\n' "v$number" "${newest%-*}" | sort -CV; then echo "$newest"; fi
}
dirty=$([ -z "$(git status --porcelain 2> /dev/null | head -n 1)" ] || echo +dirty)
tag=$(tags --points-at HEAD)
if [ -n "$tag" ]; then
	echo "${tag#v}$dirty"
	exit
fi
tag=$(tags --merged HEAD)
case $tag in
'') base=$number- ;;
*-*) base=${tag#v}.0. ;;
*) base=${tag%.*}.$((${tag##*.} + 1))-0. base=${base#v} ;;
esac
echo "$base$(TZ=UTC git show -s --date=format-local:%Y%m%d%H%M%S --format=%cd HEAD)-$commit$dirty"
