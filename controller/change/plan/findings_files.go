package plan

import (
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"volant/controller/report/events"
	"volant/controller/report/record"
	"volant/internal/py/shlex"
	"volant/stage"
)

// Bounds of the files of a copy: those that are named, and the bytes of their paths in one command.
const (
	maxNamedFiles = 40
	maxCommand    = 48 << 10
)

// checksumsOf is a command that prints the SHA-1 and the path of each regular file among %s.
const checksumsOf = `find -L %s -prune -type f -exec sha1sum {} + 2>/dev/null`

// copiedFiles finds the files that a copy would overwrite, unless its diff shows their content.
func (in *inspection) copiedFiles(ctx context.Context) {
	dest, wanted := in.text("dest"), in.it.Checksums
	switch {
	case in.it.enabled("remote_src"):
		in.filesFromHost(ctx, dest)
		return
	case in.knowsOnlySource():
		in.sourceFiles()
		return
	case !in.trial.Changed || dest == "":
		return
	}
	isTree := len(in.it.Destinations) > 1 && len(wanted) > 1
	if len(wanted) == 0 || (!isTree && in.diffShowsContent()) {
		return
	}
	paths := slices.Sorted(maps.Keys(wanted))
	present, ok := in.checksums(ctx, paths)
	if !ok {
		return
	}
	var state strings.Builder
	var lines []string
	for _, name := range paths {
		if present[name] == wanted[name] {
			continue
		}
		sign := "+ "
		if present[name] != "" {
			sign = "~ "
			state.WriteString(present[name] + name + "\n")
		}
		lines = append(lines, sign+oneLine(strings.TrimPrefix(name, path.Clean(dest)+"/")))
	}
	in.trial.Findings.State = state.String()
	if isTree && len(present) > 0 {
		in.trial.Findings.Lines = namedFiles(lines, len(lines))
	}
}

// diffShowsContent reports whether the diff depends on what a file has now.
func (in *inspection) diffShowsContent() bool {
	diffs := record.Diffs(in.result)
	return len(diffs) == 1 && diffs[0].Has("before") && diffs[0].Has("after") && !in.trial.NoLog
}

// checksums returns the SHA-1 of each of the paths that is a file.
func (in *inspection) checksums(ctx context.Context, paths []string) (sums map[string]string, ok bool) {
	sums = map[string]string{}
	unescape := strings.NewReplacer(`\\`, `\`, `\n`, "\n", `\r`, "\r")
	for len(paths) > 0 {
		var words strings.Builder
		for len(paths) > 0 && words.Len() < maxCommand {
			name := paths[0]
			if !path.IsAbs(name) {
				name = "./" + name
			}
			words.WriteString(shlex.Quote(name) + " ")
			paths = paths[1:]
		}
		output, ok := in.ask(ctx, "command -v sha1sum >/dev/null || exit 1; "+fmt.Sprintf(checksumsOf, &words)+"; exit 0")
		if !ok {
			return nil, false
		}
		for line := range strings.Lines(output) {
			line, escaped := strings.CutPrefix(strings.TrimSuffix(line, "\n"), `\`)
			sum, name, _ := strings.Cut(line, "  ")
			if escaped {
				name = unescape.Replace(name)
			}
			sums[strings.TrimPrefix(name, "./")] = sum
		}
	}
	return sums, true
}

// filesFromHost notes what a copy with remote_src would overwrite, or else what it brings.
func (in *inspection) filesFromHost(ctx context.Context, dest string) {
	src := in.text("src")
	if !path.IsAbs(src) {
		return
	}
	parent, name := path.Split(src)
	if name == "" {
		name = "."
	}
	list := fmt.Sprintf("cd %s && find %s -type f", shlex.Quote(parent), shlex.Quote("./"+name))
	if in.knowsOnlySource() {
		in.listedFiles(ctx, fmt.Sprintf("test -d %s && %s", shlex.Quote(src), list))
	} else if in.trial.Changed && path.IsAbs(dest) {
		in.overwritten(ctx, list, dest)
	}
}

// archivedFiles notes what the extraction of an archive would overwrite, or else what it brings.
func (in *inspection) archivedFiles(ctx context.Context) {
	src, dest := in.text("src"), in.text("dest")
	mayChange := (in.trial.Changed || in.trial.Skipped) && in.it.Outcome.Status != events.Failed
	mayOverwrite := mayChange && path.IsAbs(dest)
	if src == "" || strings.Contains(src, "://") || (!mayOverwrite && !in.knowsOnlySource()) {
		return
	}

	var files []stage.File
	archive := shlex.Quote(src)
	if onHost := in.it.enabled("remote_src") || (in.it.Args.Has("copy") && !in.it.enabled("copy")); !onHost {
		file, ok := in.controllerArchive(src)
		if !ok {
			return
		}
		archive, files = file.Arg, []stage.File{file}
	}
	list := fmt.Sprintf(`a=%s; tar -tf "$a" || unzip -Z1 "$a"`, archive)
	if mayOverwrite {
		in.overwritten(ctx, list, dest, files...)
	} else {
		in.listedFiles(ctx, list, files...)
	}
}

// controllerArchive returns an archive of the controller as a file for a command on the host.
func (in *inspection) controllerArchive(src string) (file stage.File, ok bool) {
	// An action that has failed before it read the file may have been forbidden to, as when a host
	// has chosen the path.
	if in.it.Outcome.Status == events.Failed && len(in.it.Content()) == 0 {
		return file, false
	}
	found, err := in.Controller.Find("files", src)
	if err != nil || mayBeEncrypted(found) {
		return file, false
	}
	source, err := in.Controller.Open(found, false)
	if err != nil {
		return file, false
	}
	file = source.File
	file.Arg, file.Suffix = "VOLANT_ARCHIVE", "/source"
	return file, true
}

// overwritten notes the content of dest if that is a file, or else of the files in it whose names
// the command list prints.
func (in *inspection) overwritten(ctx context.Context, list, dest string, files ...stage.File) {
	each := shlex.Quote(fmt.Sprintf(checksumsOf, `"$@"`))
	command := fmt.Sprintf(`d=%s; if [ -f "$d" ]; then sha1sum <"$d"; elif [ -d "$d" ]; then `+
		`(%s) 2>/dev/null </dev/null | sed 's|^|./|' | tr '\n' '\0' | (cd "$d" && xargs -0 sh -c %s sh) | LC_ALL=C sort | sha1sum; fi`,
		shlex.Quote(dest), list, each)
	in.trial.Findings.State, _ = in.ask(ctx, command, files...)
}
