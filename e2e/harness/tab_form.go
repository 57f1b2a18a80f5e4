package harness

import (
	"cmp"
	"net/url"
	"strings"

	"golang.org/x/net/html"
)

// Form is what a browser sends when a button is pressed.
type Form struct {
	Action *url.URL
	Fields url.Values

	tab  *Tab
	node *html.Node
}

// Press submits the form of the button with the label, as the page has filled it in.
func (tab *Tab) Press(label string) *Tab {
	tab.client.t.Helper()
	*tab = *tab.Form(label).Submit()
	return tab
}

// Form returns the form that the button with the label posts.
func (tab *Tab) Form(label string) *Form {
	tab.client.t.Helper()
	button := tab.find("button", label)
	if button == nil {
		tab.fail("the button", label)
	}
	node := button
	for node != nil && node.Data != "form" {
		node = node.Parent
	}
	if node == nil || attribute(node, "method") != "post" {
		tab.fail("a form that posts, around the button", label)
	}

	action := cmp.Or(attribute(button, "formaction"), attribute(node, "action"))
	f := &Form{Action: tab.resolve(action), Fields: url.Values{}, tab: tab, node: node}
	for field := range elements(node, "input", "select", "textarea", "button") {
		name := attribute(field, "name")
		if value, sent := valueOf(field); name != "" && (sent || field == button) {
			f.Fields.Add(name, value)
		}
	}
	return f
}

// valueOf returns the value of a field that the user has not touched, and whether it is sent.
func valueOf(field *html.Node) (value string, sent bool) {
	switch kind := attribute(field, "type"); {
	case field.Data == "button", hasAttribute(field, "disabled"):
		return attribute(field, "value"), false
	case field.Data == "select":
		return selectedOption(field), true
	case field.Data == "textarea" && field.FirstChild != nil:
		return strings.ReplaceAll(field.FirstChild.Data, "\n", "\r\n"), true
	case kind == "checkbox", kind == "radio":
		return cmp.Or(attribute(field, "value"), "on"), hasAttribute(field, "checked")
	default:
		return attribute(field, "value"), true
	}
}

func selectedOption(list *html.Node) string {
	var selected *html.Node
	for option := range elements(list, "option") {
		if selected == nil || hasAttribute(option, "selected") {
			selected = option
		}
	}
	switch {
	case selected == nil:
		return ""
	case hasAttribute(selected, "value"):
		return attribute(selected, "value")
	default:
		return textOf(selected)
	}
}

// Fill enters a value in a field, which the form must show.
func (f *Form) Fill(name, value string) *Form {
	f.tab.client.t.Helper()
	for field := range elements(f.node, "input", "select", "textarea") {
		if attribute(field, "name") == name && attribute(field, "type") != "hidden" {
			f.Fields.Set(name, value)
			return f
		}
	}
	f.tab.fail("the field", name)
	return f
}

// To returns the form as a load balancer would pass it to the server at another address.
func (f *Form) To(address string) *Form {
	other, action := *f, *f.Action
	action.Host = address
	other.Action = &action
	return &other
}

// Submit sends the form, and returns the page that follows in a new tab.
func (f *Form) Submit() *Tab {
	client := f.tab.client
	client.t.Helper()
	tab := &Tab{client: client}
	tab.show(client.PostForm(f.Action.String(), f.Fields))
	return tab
}
