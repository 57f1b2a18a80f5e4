package connections

import (
	"os"
	"regexp"
	"strings"
)

var (
	guideFile    = regexp.MustCompile("(?s)```yaml\n(# (\\S+)\n.*?)```")
	guideCommand = regexp.MustCompile("(?s)```console\n\\$ (.*?)\n(.*?)```")
)

// followGuide runs the example of the guide's section on containers and pods.
func (p *project) followGuide() {
	page, err := os.ReadFile("../../docs/tools.md")
	if err != nil {
		p.T.Fatal(err)
	}
	intro, _, _ := strings.Cut(string(page), "\n## ")
	_, section, _ := strings.Cut(string(page), "\n## Containers and pods\n")
	section, _, _ = strings.Cut(section, "\n## ")
	for _, file := range guideFile.FindAllStringSubmatch(intro+section, -1) {
		p.File("guide/"+file[2], file[1])
	}
	example := guideCommand.FindStringSubmatch(section)
	if example == nil {
		p.T.Fatal("expected a command in the section")
	}
	p.sh(p.Bin + "/volant shims volant-bin")
	run := p.play("/bin/bash", "-ec", "PATH=~/volant-bin:$PATH; cd guide; "+example[1]).usesAgent(p.T, 2)
	if !strings.Contains(run.out, strings.TrimSpace(example[2])) {
		p.T.Errorf("expected the output of the guide, got:\n%s", run.out)
	}
}
