package record

import (
	"bytes"
	"slices"
	"time"
)

// Limits of lines that come from elsewhere. A value of a hundred bytes may be written with
// three, so that also short lines are bounded.
const (
	maxUnpacked   = 4 * maxSegment // of what is taken at a time
	maxHosts      = 200_000
	maxHostName   = 1000
	maxMembers    = 4_000_000 // hosts of all groups together
	maxResultLine = 4 * maxBody
	maxLine       = 32 << 20
	maxObjects    = 2 * maxHosts // of a line that is no result
	// maxClockSkew is the tolerated clock skew of another machine.
	maxClockSkew = 24 * time.Hour
)

// checkedLines is what the receiver needs to know about the lines of a request.
type checkedLines struct {
	bytes int      // of the segments that are taken
	facts []string // that the lines name
	whole bool     // the record ends with them
	hosts bool     // the Hosts line is among them

	identity string // of the record, if they begin it
}

// checked reads the lines of whole segments, and rejects those that no run writes. It keeps none of
// them, since a few bytes may expand to very many lines. Segments after the first most bytes of lines
// are left for later.
func checked(b []byte, id string, first bool, most int) (out checkedLines, err error) {
	dec, err := theDecoder()
	if err != nil {
		return out, err
	}
	for unpacked := 0; out.bytes < len(b) && unpacked < most; {
		n, skip, err := segmentAt(bytes.NewReader(b), int64(out.bytes), int64(len(b)))
		if err != nil {
			return out, refuse("byte %d: %s", out.bytes, err)
		}
		frame := b[out.bytes : out.bytes+int(n)]
		out.bytes += int(n)
		if skip {
			continue
		}
		lines, err := dec.DecodeAll(frame, nil)
		if err != nil {
			return out, refuse("a segment is damaged: %s", err)
		}
		unpacked += len(lines)
		for line := range bytes.Lines(lines) {
			if err := out.line(bytes.TrimSuffix(line, []byte("\n")), id, first); err != nil {
				return out, err
			}
			first = false
		}
	}
	return out, nil
}

// line reads one line of the run id.
func (b *checkedLines) line(raw []byte, id string, first bool) error {
	if err := sized(raw); err != nil {
		return err
	}
	l, err := Parse(raw)
	if err != nil {
		return refuse("%s", err)
	}
	if _, ok := l.(*Hosts); ok {
		b.hosts = true
	}
	run, _ := l.(*Run)
	if first {
		if err := beginning(run, id); err != nil {
			return err
		}
		b.identity = identity(raw)
	} else if run != nil && run.ID != id {
		return refuse("a line belongs to run %q instead of %s", clip(run.ID), id)
	}
	switch l := l.(type) {
	case *Facts:
		if !slices.Contains(b.facts[max(0, len(b.facts)-100):], l.Facts) && len(b.facts) < 10*maxFacts {
			b.facts = append(b.facts, l.Facts)
		}
	case *End:
		b.whole = true
	case *Run: // a resumed run goes on behind its end
		b.whole = false
	}
	return plausible(l)
}

// sized refuses a line that is longer than any of its type.
func sized(raw []byte) error {
	if bytes.HasPrefix(raw, []byte(`{"type":"`+typeResult+`"`)) {
		if len(raw) > maxResultLine {
			return refuse("a result exceeds %d MB", maxResultLine>>20)
		}
	} else if len(raw) > maxLine || bytes.Count(raw, []byte("{")) > maxObjects {
		return refuse("a line exceeds the maximum length")
	}
	return nil
}

// beginning checks the first line. Runs are listed in the order of their names, so one with a future
// date would always come first.
func beginning(run *Run, id string) error {
	if run == nil || run.ID != id {
		return refuse("the first line does not belong to run %s", id)
	}
	begun, err := time.Parse(idTime, id[:len(idTime)])
	switch {
	case err != nil || run.Begun.Sub(begun).Abs() > maxClockSkew:
		return refuse("the start time of run %s does not match its ID", id)
	case time.Until(begun) > maxClockSkew:
		return refuse("run %s starts in the future: check the clock of its controller", id)
	}
	return nil
}

// plausible rejects lines that are harmful by their size alone.
func plausible(l Line) error {
	var hosts []string
	switch l := l.(type) {
	case *Hosts:
		hosts = l.Hosts
		sum := 0
		for _, groups := range []map[string]string{l.Groups, l.HostVariables, l.PortableVariables} {
			for _, members := range groups {
				if sum += len(Numbers(members, len(hosts))); sum > maxMembers {
					return refuse("groups with more than %d hosts", maxMembers)
				}
			}
		}
	case *Inventory:
		hosts = l.Hosts
		if l.size() > maxMembers {
			return refuse("groups with more than %d hosts", maxMembers)
		}
	case *Reads:
		return l.check()
	case *Play:
		hosts = l.Hosts
	case *Result:
		hosts = []string{l.Host}
	case *Changes:
		hosts = []string{l.Host}
	case *Health:
		hosts = []string{l.Host}
	case *Logins:
		hosts = l.Hosts
	case *Updates:
		for _, h := range l.Hosts {
			hosts = append(hosts, h.Host)
		}
	case *End:
		for _, h := range l.Hosts {
			hosts = append(hosts, h.Host)
		}
	case *Facts:
		hosts = []string{l.Host}
		if !factsForm.MatchString(l.Facts) {
			return refuse("%q is not a valid facts ID", clip(l.Facts))
		}
	}
	if len(hosts) > maxHosts {
		return refuse("more than %d hosts", maxHosts)
	}
	for _, h := range hosts {
		if len(h) > maxHostName {
			return refuse("a host name is longer than %d bytes", maxHostName)
		}
	}
	return nil
}
