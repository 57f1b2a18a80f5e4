package record

import (
	"slices"

	"volant/controller/events"
	"volant/internal/py/value"
)

const typePlan = "plan"

// Plan is a part of the file of the plan that the run made. See package plan.
type Plan struct {
	Data []byte `json:"data"`
}

func (*Plan) kind() string { return typePlan }

// Plan writes the file of a plan, in lines of bounded size.
func (r *Recorder) Plan(file []byte) {
	for part := range slices.Chunk(file, 1<<20) {
		r.Line(&Plan{Data: part})
	}
}

// ShownItem is what a plan shows of an item, by the rules of records.
type ShownItem struct {
	Args, Diff, Label string
	// Private says that the content of a file is left out.
	Private bool
}

// Show returns the texts of an item on a host without secrets. label is nil without a loop.
func (s *Secrets) Show(host string, o *events.Outcome, label any) (item ShownItem) {
	s = s.of(host)
	result, args := value.DictOf("diff", o.Value.Lookup("diff")), value.NewDict(0)
	if o.Args != nil {
		args = o.Args.Clone()
	}
	var diffs []any
	isPrivate := private(result, o)
	for _, d := range diffsOf(result) {
		before, isText := d.Str("before")
		after, _ := d.Str("after")
		if prepared, _ := d.Str("prepared"); isPrivate && (isText || after != "" || prepared != "") {
			item.Private = item.Private || before != after || prepared != ""
			continue
		}
		if isText || after != "" { // a secret of several lines is whole only before the comparison
			d = d.Clone()
			d.Set("before", s.Hide(before))
			d.Set("after", s.Hide(after))
		}
		diffs = append(diffs, d)
	}
	item.Diff = Printable(s.Hide(events.DiffText(value.ListOf(diffs...))))
	if isPrivate || len(diffs) == 0 && (args.Has("dest") || args.Has("path")) {
		for _, name := range written(args, diffsOf(result)) {
			if args.Has(name) && name != "dest" && name != "path" {
				args.Set(name, Hidden)
				item.Private = true
			}
		}
	}
	for _, name := range []string{"_raw_params", "cmd"} {
		if line, ok := args.Str(name); ok {
			args.Set(name, (&Masked{whole: true}).text(s.Hide(line), false))
		}
	}
	item.Args = string(s.body(args))
	if text, ok := value.Text(label); ok {
		item.Label = s.kept(text)
	} else if label != nil {
		item.Label = string(s.body(label))
	}
	return item
}
