package callbacks

import "volant/controller/project/lang/yaml"

// dumpYAML writes a result as ansible-core's callbacks do. width is as in yaml.Style.
func dumpYAML(v any, indent, width int, lossy bool) string {
	style := yaml.Block(indent)
	style.BlockStrings, style.Lossy, style.Width = true, lossy, width
	text, err := yaml.Dump(v, style)
	if err != nil {
		return ""
	}
	return text
}
