package jobs

import (
	"fmt"
	"slices"

	"volant/controller/server/model"
	"volant/internal/jobenv"
)

// Scan is the part of a job that determines which tasks it has. It is the input of the hidden
// command `volant scan`, which prints a ScanResult.
type Scan struct {
	Playbooks, Tags, SkipTags []string
	Vars                      map[string]any
	// Strict says that the job has strict_check.
	Strict bool `json:",omitempty"`
	// Split asks for ScanResult.Split. It covers the variables of Inventories too.
	Split       bool     `json:",omitempty"`
	Inventories []string `json:",omitempty"`
	// Sequential says that the runs follow each other, so that no batch of serial grows.
	Sequential bool `json:",omitempty"`
	// Converge makes ScanResult.Split about convergence runs, instead of waves and slices.
	Converge *model.Converge `json:",omitempty"`
	// Partial makes ScanResult.Split about the run_once tasks that stop a run of this kind.
	Partial jobenv.PartialKind `json:",omitempty"`
	// Rollback makes ScanResult.Split about the run_once tasks for which a rollback is refused.
	Rollback bool `json:",omitempty"`
	// LacksVariables says that a run has further ones, so that an undefined variable is no error.
	LacksVariables bool `json:",omitempty"`
}

// Scan returns the input for a scan of the job's playbooks.
func (j *Job) Scan() Scan {
	s := Scan{Tags: j.Tags, SkipTags: j.SkipTags, Vars: j.Vars, Strict: j.StrictCheck}
	for _, p := range j.Playbook {
		s.Playbooks = append(s.Playbooks, p.Value)
	}
	if s.Split = j.Split(); s.Split {
		s.Sequential = !j.sliced()
		for _, p := range j.Inventory {
			s.Inventories = append(s.Inventories, p.Value)
		}
	}
	return s
}

// ConvergeScan returns the input for a scan of what the job's convergence runs do.
func (j *Job) ConvergeScan() Scan {
	s := j.Scan()
	s.Split, s.Converge, s.SkipTags, s.Inventories = true, j.Converge.Model(), slices.Concat(s.SkipTags, j.Converge.SkipTags), nil
	for _, p := range j.Inventory {
		if p.Value != Enrolled {
			s.Inventories = append(s.Inventories, p.Value)
		}
	}
	return s
}

// PartialScans returns the inputs for scans of the job's repairs, runs of catch_up and runs for
// alerts, as far as it has them.
func (j *Job) PartialScans() (scans []Scan) {
	if j.Converge.RunOnce || j.Check {
		return nil
	}
	add := func(kind jobenv.PartialKind, skipTags []string) {
		s := j.Scan()
		s.Split, s.Partial, s.SkipTags, s.Inventories = true, kind, slices.Concat(s.SkipTags, skipTags), nil
		scans = append(scans, s)
	}
	if j.Remediate.On {
		add(jobenv.PartialRepair, j.Remediate.SkipTags)
	}
	catchesUp := func(s Schedule) bool { return s.CatchUp != 0 && !s.Check }
	if !j.Converge.On && slices.ContainsFunc(j.Schedules, catchesUp) {
		add(jobenv.PartialCatchUp, nil)
	}
	if j.Alerts != nil {
		add(jobenv.PartialAlert, nil)
	}
	return scans
}

// RollbackScan returns the input for a scan of the job's rollbacks, if it needs one. ConvergeScan
// covers those of a job with converge.
func (j *Job) RollbackScan() (_ Scan, needed bool) {
	s := j.Scan()
	s.Split, s.Rollback, s.Inventories = true, true, nil
	return s, !j.Converge.On && !j.Check
}

// ScanResult lists the tasks that behave differently on the server.
type ScanResult struct {
	// Tasks set or inherit `check_mode: false`, which check runs ignore for them.
	Tasks []Remark
	// Gaps are the parts of the playbooks that could not be scanned.
	Gaps []Remark
	// Split are the uses of run_once, serial and hostvars, which see only one wave or slice.
	Split []Remark `json:",omitempty"`
}

// Remark is a text about a line of a project's file.
type Remark struct {
	File         string // relative to the project; "" if unknown
	Line, Column int
	Text         string
	Invalid      bool `json:",omitempty"` // the gap is an error that keeps the playbook from loading
	Dynamic      bool `json:",omitempty"` // the gap is an include whose target only a run knows
}

// Position returns FILE:LINE:COLUMN, or only the file if the line is unknown.
func (r Remark) Position() string {
	if r.Line == 0 {
		return r.File
	}
	return fmt.Sprintf("%s:%d:%d", r.File, r.Line, r.Column)
}
