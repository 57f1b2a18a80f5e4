package usererr

// Summary is an error in parts, for plugins in Python, which put the text together themselves.
type Summary struct {
	Msg, Context, Help string
	Parts              []*Summary // errors of their own that this one sums up
	Cause              *Summary
}

// Summarize returns the parts of an error, nil for none.
func Summarize(err error) *Summary {
	if err == nil {
		return nil
	}
	return chain(err, 0).summary(0)
}

func (l *link) summary(depth int) *Summary {
	if l == nil || depth > maxDepth {
		return nil
	}
	s := &Summary{Msg: l.msg, Context: l.context, Help: l.help, Cause: l.next.summary(depth + 1)}
	for _, p := range l.parts {
		s.Parts = append(s.Parts, chain(p, 0).summary(depth+1))
	}
	return s
}
