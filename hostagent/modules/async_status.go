package modules

import (
	"context"
	"syscall"

	"volant/hostagent/modules/native"
	"volant/hostagent/undo/resource"
	"volant/internal/py"
	"volant/internal/py/pyjson"
	"volant/internal/py/value"
)

type asyncStatusArgs struct {
	JID  string `arg:"jid,required"`
	Mode string `arg:"mode,default=status,choices=cleanup|status"`
	Dir  string `arg:"_async_dir,required,type=path"`
}

// asyncStatus reads the status file of a background job, or removes it.
func asyncStatus(_ context.Context, c *native.Call, a *asyncStatusArgs) (native.Result, error) {
	path := py.Join(a.Dir, a.JID)
	if !native.Exists(c.AbsPath(path)) {
		return nil, native.Fail("could not find job", "ansible_job_id", a.JID, "started", true, "finished", true)
	}
	if a.Mode == "cleanup" {
		if err := c.Act(resource.Scratch()); err != nil { // the agent's own file
			return nil, err
		}
		if err := syscall.Unlink(c.AbsPath(path)); err != nil {
			return nil, native.Raise(native.AsOSError(err, path, false).Error())
		}
		return value.DictOf("ansible_job_id", a.JID, "erased", path), nil
	}
	running := value.DictOf("results_file", path, "ansible_job_id", a.JID, "started", true, "finished", false)
	b, err := c.ReadEdited(path)
	switch {
	case native.IsHandBack(err):
		return nil, err
	case err != nil:
		return running, nil
	}
	v, err := pyjson.Decode(b)
	if err != nil {
		return running, nil
	}
	data, ok := v.(*value.Dict)
	if !ok {
		return nil, native.HandBack("the status is not a dict")
	}
	if !data.Has("started") {
		data.Set("finished", true)
		data.Set("ansible_job_id", a.JID)
	} else if !data.Has("finished") {
		data.Set("finished", false)
	}
	return nil, &native.Printed{Result: data}
}
