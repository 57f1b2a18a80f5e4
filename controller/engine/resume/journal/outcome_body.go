package journal

import "volant/wire"

// appendUsual appends the encoding of an outcome without reflection. It reports false for one
// with errors, warnings or other rare fields.
func (r *Outcome) appendUsual(b []byte) (_ []byte, usual bool, err error) {
	if r.Err != nil || len(r.Warnings)+len(r.Deprecations)+len(r.Projections)+len(r.Secrets)+len(r.Masked) > 0 {
		return b, false, nil
	}
	f := wire.NewFields(b)
	f.TextAlways(1, r.Host)
	f.IntAlways(2, int64(r.Seq))
	f.Int(3, int64(r.Item))
	f.Int(4, int64(r.Where))
	f.Bool(5, r.Joined)
	f.Bool(6, r.Loop)
	f.Int(7, r.Status)
	if err := f.Dict(8, r.Value.Dict); err != nil {
		return b, true, err
	}
	f.Bool(12, r.Marked)
	f.Texts(13, r.ArgMarks)
	f.Bool(14, r.IgnoreErrors)
	f.Bool(15, r.IgnoreUnreach)
	f.Text(16, r.Delegate)
	f.Bool(17, r.DelegateFacts)
	f.Texts(18, r.Notify)
	f.Bool(19, r.RunOnce)
	f.Bool(20, r.Includes)
	f.Text(21, r.IncludeFile)
	if err := f.Dict(22, r.IncludeArgs.Dict); err != nil {
		return b, true, err
	}
	if err := f.Dict(23, r.Held.Dict); err != nil {
		return b, true, err
	}
	f.Bool(24, r.Check)
	f.Bool(25, r.Diff)
	f.Bool(26, r.NoLog)
	f.Bool(27, r.ShownUnreachable)
	f.Text(28, r.ShownDelegate)
	f.Bytes(29, r.Own)
	f.Bytes(30, r.OwnItem)
	f.Int(32, r.SecretMark)
	return f.B, true, nil
}
