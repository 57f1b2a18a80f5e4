package actions

// refuse returns an error if a managed host chose name, the controller path in the argument arg.
// Actions call it before they look for the file, because even its existence must not be revealed to
// the host.
func (t *Task) refuse(arg, name string) error {
	if !t.Marked(arg) {
		return nil
	}
	if t.Chosen == nil {
		return &Failure{Msg: refusal(arg)}
	}
	return t.Chosen(arg, name)
}

// refuseSent is refuse for a file that is sent to the host. A host may name files that were fetched from it.
func (t *Task) refuseSent(arg, name string) error {
	if t.Fetched != nil && t.Fetched(name) {
		return nil
	}
	return t.refuse(arg, name)
}

// refuseBelow is refuse for variable files and scripts, whose names a host may influence. See SafeName.
func (t *Task) refuseBelow(arg, name string) error {
	if t.SafeName != nil && t.SafeName(name) {
		return nil
	}
	return t.refuse(arg, name)
}

// remoteSrcFirst adds the likeliest remedy to the refusal of an action that has the option
// remote_src: a path that a host sent is usually a path on that host.
func remoteSrcFirst(refused error) error {
	return Fail("If the file is on the managed host, set `remote_src: true`. Without it, the file is read on the controller, but %v", refused)
}

func refusal(arg string) string {
	return "the '" + arg + "' of this task was named by a managed host, and hosts may not select files on the controller"
}
