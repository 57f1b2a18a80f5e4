package plan

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"

	"volant/controller/report/record"
	"volant/internal/transaction"
)

// A plan's file is the line "volant plan VERSION", followed by JSON in gzip format.
const (
	// Signature is the beginning of a plan of any format.
	Signature = "volant plan "
	header    = Signature + "1\n"
)

// Bounds of a file and of its JSON.
const (
	MaxFile    = 64 << 20
	maxPayload = 512 << 20
)

// json returns the plan as it is stored. The plan must not change afterward.
func (p *Plan) json() []byte {
	if p.payload == nil {
		p.payload, _ = json.Marshal(p) // it has no values that JSON lacks
	}
	return p.payload
}

// Digest identifies the plan's content.
func (p *Plan) Digest() string {
	sum := sha256.Sum256(p.json())
	return hex.EncodeToString(sum[:])
}

// Encode returns the content of the plan's file.
func (p *Plan) Encode() []byte {
	out := bytes.NewBufferString(header)
	w := gzip.NewWriter(out)
	_, _ = w.Write(p.json()) // a buffer takes everything
	_ = w.Close()
	return out.Bytes()
}

// Read reads a plan's file.
func Read(path string) (*Plan, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("reading the plan: %w", err)
	}
	defer func() { _ = f.Close() }() // it was only read
	data, err := io.ReadAll(io.LimitReader(f, MaxFile+1))
	if err != nil {
		return nil, fmt.Errorf("reading the plan: %w", err)
	}
	p, err := Decode(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return p, nil
}

// Decode reads what Encode wrote.
func Decode(data []byte) (*Plan, error) {
	rest, ok := bytes.CutPrefix(data, []byte(header))
	switch {
	case !bytes.HasPrefix(data, []byte(Signature)):
		return nil, errors.New("not a plan; create one with volant plan --out")
	case !ok:
		return nil, errors.New("the plan has a format that this release cannot read")
	case len(data) > MaxFile:
		return nil, fmt.Errorf("the plan is larger than %d MiB", MaxFile>>20)
	}
	p := &Plan{}
	if err := p.decode(rest); err != nil {
		return nil, fmt.Errorf("the plan is damaged: %w", err)
	}
	return p, nil
}

func (p *Plan) decode(compressed []byte) error {
	r, err := gzip.NewReader(bytes.NewReader(compressed))
	if err != nil {
		return err
	}
	if p.payload, err = io.ReadAll(io.LimitReader(r, maxPayload+1)); err != nil {
		return err
	}
	if len(p.payload) > maxPayload {
		return fmt.Errorf("it expands to more than %d MiB", maxPayload>>20)
	}
	if err := json.Unmarshal(p.payload, p); err != nil {
		return err
	}
	if len(p.Salt) == 0 || len(p.Options.Playbooks) == 0 {
		return errors.New("it is incomplete")
	}
	for i := range p.Report.Entries {
		p.Report.Entries[i].upgrade()
	}
	for _, b := range p.Bindings {
		if b.Class != ClassChange && b.Class != ClassUnevaluated && b.Class != ClassAtApply {
			return fmt.Errorf("task %q has the unknown class %q", b.Task, b.Class)
		}
		if record.Ranges(record.Numbers(b.Hosts, len(p.Report.Hosts))) != b.Hosts {
			return fmt.Errorf("task %q has unknown hosts", b.Task)
		}
		if _, err := transaction.Parse(b.Packages); err != nil {
			return fmt.Errorf("task %q: %w", b.Task, err)
		}
	}
	return nil
}

// ErrNoPlan is the error of FromRecord for a run that made no plan.
var ErrNoPlan = errors.New("the run made no plan")

// FromRecord returns the plan in the record at path.
func FromRecord(path string) (*Plan, error) {
	r, err := record.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = r.Close() }() // it was only read
	var data []byte
	for len(data) <= MaxFile {
		raw, err := r.Raw()
		if err != nil {
			return nil, err
		}
		if raw == nil {
			break
		}
		if !bytes.HasPrefix(raw, []byte(`{"type":"plan",`)) {
			continue
		}
		var part record.Plan
		if err := json.Unmarshal(raw, &part); err != nil {
			return nil, fmt.Errorf("the plan is damaged: %w", err)
		}
		data = append(data, part.Data...)
	}
	if data == nil {
		return nil, ErrNoPlan
	}
	return Decode(data)
}
