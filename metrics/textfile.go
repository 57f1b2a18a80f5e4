package metrics

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"volant/internal/atomicfile"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
)

// Write writes the metrics of a run in Prometheus' text format.
func (c *Controller) Write(w io.Writer, run Run) error { return Write(c.registry, w, run) }

// WriteFile writes the metrics of a run for node_exporter's textfile collector.
func (c *Controller) WriteFile(path string, run Run) error { return WriteFile(c.registry, path, run) }

// Write writes what reg gathers of a run in Prometheus' text format.
func Write(reg prometheus.Gatherer, w io.Writer, run Run) error {
	families, err := gather(reg, run, "")
	if err != nil {
		return err
	}
	return encode(w, families)
}

// WriteFile puts what reg gathers of a run into a file for node_exporter's
// textfile collector. What the file holds of other runs stays there: a check
// run, say, does not take the place of last night's run.
func WriteFile(reg prometheus.Gatherer, path string, run Run) error {
	families, err := gather(reg, run, path)
	if err != nil {
		return err
	}
	opt := atomicfile.Options{Mode: 0o644, Anew: true} // node_exporter is another user
	err = atomicfile.Update(path, largestFile, opt, func(old []byte) ([]byte, error) {
		if isOtherFile(path, old) {
			return nil, fmt.Errorf("%s is not a metrics file; specify another file, or remove it first", path)
		}
		var b bytes.Buffer
		err := encode(&b, merge(families, old))
		return b.Bytes(), err
	})
	if err != nil {
		return fmt.Errorf("writing metrics: %w", err)
	}
	return nil
}

// isOtherFile reports whether neither the name nor the content of a file is that of metrics.
// content is nil if the file was not read, as when it is too large.
func isOtherFile(path string, content []byte) bool {
	if strings.HasSuffix(path, ".prom") {
		return false
	}
	if content == nil {
		info, err := os.Stat(path)
		return err == nil && !atomicfile.Special(path) && info.Size() > 0
	}

	isEmpty := len(bytes.TrimSpace(content)) == 0
	hasMetrics := bytes.Contains(content, []byte("# TYPE "))
	return !isEmpty && !hasMetrics
}

// gather collects the metrics of a run that is written to path, with the run's
// labels, sorted by name.
func gather(reg prometheus.Gatherer, run Run, path string) ([]*dto.MetricFamily, error) {
	families, err := reg.Gather()
	if err != nil {
		return nil, fmt.Errorf("gathering metrics: %w", err)
	}
	var more []*dto.LabelPair
	for _, l := range run.labels(path) {
		more = append(more, &dto.LabelPair{Name: &l[0], Value: &l[1]})
	}
	for _, f := range families {
		for _, m := range f.Metric {
			m.Label = append(slices.Clone(m.Label), more...) // theirs is shared
		}
	}
	byName(families)
	return families, nil
}

func byName(families []*dto.MetricFamily) {
	slices.SortFunc(families, func(a, b *dto.MetricFamily) int { return strings.Compare(a.GetName(), b.GetName()) })
}

func encode(w io.Writer, families []*dto.MetricFamily) error {
	enc := expfmt.NewEncoder(w, expfmt.NewFormat(expfmt.TypeTextPlain))
	for _, f := range families {
		if err := enc.Encode(f); err != nil {
			return fmt.Errorf("writing metrics: %w", err)
		}
	}
	return nil
}
