package record

import (
	"maps"
	"slices"
	"strconv"
	"strings"
)

// MaxReads bounds Reads.Size.
const MaxReads = 24 << 20

// entrySize is about what an entry of a map takes besides its texts.
const entrySize = 16

// hostSets returns the maps of the line whose values are Ranges.
func (r *Reads) hostSets() []map[string]string {
	sets := []map[string]string{r.Variables, r.Groups, r.Peers, r.Environment, r.Stores, {"": r.Hidden}}
	for _, byDigest := range r.Values {
		sets = append(sets, byDigest)
	}
	for _, readers := range slices.AppendSeq([]*Readers{r.ByHandlers, r.OnlyFailed}, maps.Values(r.EachHandler)) {
		if readers != nil {
			sets = append(sets, readers.Variables, readers.Groups, readers.Environment)
		}
	}
	return sets
}

// names returns the names of all kinds. s may be nil.
func (s *Skippable) names() []string {
	if s == nil {
		return nil
	}
	return slices.Concat(s.Variables, s.Groups, s.Environment)
}

func (r *Reads) skippableNames() []string {
	return slices.Concat(r.Skippable.names(), r.Handlers.names(), slices.Collect(maps.Keys(r.EachHandler)))
}

// Size is about how many bytes the line has.
func (r *Reads) Size() (size int) {
	for _, name := range r.skippableNames() {
		size += entrySize + len(name)
	}
	for name := range r.Values {
		size += entrySize + len(name)
	}
	for _, entries := range append(r.hostSets(), r.Secrets, r.Machines) {
		for name, text := range entries {
			size += entrySize + len(name) + len(text)
		}
	}
	return size
}

// check refuses a line that no run writes.
func (r *Reads) check() error {
	if r.Size() > MaxReads {
		return refuse("the reads exceed %d MB", MaxReads>>20)
	}
	if len(r.Machines) > maxHosts {
		return refuse("more than %d hosts", maxHosts)
	}
	tooLong := refuse("a name or digest in the reads is longer than %d bytes", maxHostName)
	for name := range r.Values {
		if len(name) > maxHostName {
			return tooLong
		}
	}
	if slices.ContainsFunc(r.skippableNames(), func(name string) bool { return len(name) > maxHostName }) {
		return tooLong
	}
	for _, digests := range []map[string]string{r.Secrets, r.Machines} {
		for name, digest := range digests {
			if max(len(name), len(digest)) > maxHostName {
				return tooLong
			}
		}
	}
	for _, sets := range r.hostSets() {
		for name, hosts := range sets {
			if len(name) > maxHostName {
				return tooLong
			}
			if !validRanges(hosts) {
				return refuse("%q is not a valid list of hosts", clip(hosts))
			}
		}
	}
	return nil
}

// validRanges reports whether Ranges can have written a text for the hosts of an inventory.
func validRanges(text string) bool {
	if text == "" {
		return true
	}
	next := 0
	for part := range strings.SplitSeq(text, ",") {
		first, last, isRange := strings.Cut(part, "-")
		if !isRange {
			last = first
		}
		from, errFrom := strconv.Atoi(first)
		to, errTo := strconv.Atoi(last)
		if errFrom != nil || errTo != nil || from < next || to < from || to >= maxHosts {
			return false
		}
		next = to + 1
	}
	return true
}
