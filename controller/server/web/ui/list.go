package ui

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"volant/controller/server/model"
	"volant/controller/server/status/runindex"
)

// List is the filter, order and page of a list. All of it is in the URL: text, sort (KEY, or -KEY
// for descending), page, and one parameter for each select element. listparts.html shows it.
//
// For a slice:
//
//	list := newList(r, "", "Filter by name")
//	role := list.choose("role", "Role", "", "All roles", "viewer", "Viewer")
//	users = pageOf(list, users, userText, byText("name", userName), byNumber("-seen", userSeen))
//	return p.show(w, r, http.StatusOK, name, page, list)
//
// For SQL, call sortBy, count the rows that match Text, call setTotal, and query with Order,
// Descending, Offset and Size.
type List struct {
	Text       string // the filter
	Order      string // a sort key, without "-"
	Descending bool
	Size       int  // rows on a page
	Total      int  // rows that match, on all pages
	More       bool // there are more rows than Total, which were not counted
	Hint       string
	Selects    []listSelect
	Anchor     string // the id of an element to which links and the form scroll

	path, prefix string
	query        url.Values
	page         int
	keys         []string
	filters      []string // parameters
	err          error
}

type listSelect struct {
	Name, Label string
	Options     []selectOption
}

const (
	listSize      = 50
	shortList     = 10
	maxListText   = 500 // bytes
	maxPageNumber = 1_000_000
)

// newList reads the state of a list. prefix distinguishes the parameters of several lists on one
// page. hint labels the filter field; without one, there is no field.
func newList(r *http.Request, prefix, hint string) *List {
	l := &List{Size: listSize, Hint: hint, path: r.URL.EscapedPath(), prefix: prefix}
	var err error
	if l.query, err = url.ParseQuery(r.URL.RawQuery); err != nil {
		l.fail("The query string is malformed.")
	}
	l.Text = strings.TrimSpace(l.filter("text"))
	if l.page, err = strconv.Atoi(cmp.Or(l.parameter("page"), "1")); err != nil || l.page < 1 || l.page > maxPageNumber {
		l.page = 1
		l.fail("The page must be a number from 1 to %d.", maxPageNumber)
	}
	return l
}

func (l *List) fail(format string, args ...any) {
	l.err = cmp.Or[error](l.err, model.UserError(fmt.Sprintf(format, args...)))
}

// listError returns the first invalid parameter of some lists, with the status 400.
func listError(lists ...*List) error {
	for _, l := range lists {
		if l.err != nil {
			return &statusError{http.StatusBadRequest, l.err}
		}
	}
	return nil
}

func (l *List) parameter(name string) string {
	values := l.query[l.prefix+name]
	if len(values) == 0 {
		return ""
	}
	if len(values) > 1 || len(values[0]) > maxListText {
		l.fail("The parameter %s must be given once, with at most %d bytes.", l.prefix+name, maxListText)
		return ""
	}
	return strings.ToValidUTF8(values[0], "\uFFFD")
}

// filter returns a parameter for which the page's template has its own field.
func (l *List) filter(name string) string {
	l.filters = append(l.filters, l.prefix+name)
	return l.parameter(name)
}

// choose adds a select element and returns its value. options alternate between value and label;
// the first has the value "". Any other value is an error.
func (l *List) choose(name, label string, options ...string) string {
	s, value := listSelect{Name: l.prefix + name, Label: label}, l.filter(name)
	var values []string
	for pair := range slices.Chunk(options, 2) {
		s.Options, values = append(s.Options, selectOption{pair[0], pair[1], pair[0] == value}), append(values, pair[0])
	}
	l.Selects = append(l.Selects, s)
	if !slices.Contains(values, value) {
		l.fail("The parameter %s must be one of: %s.", s.Name, strings.Join(values[1:], ", "))
	}
	return value
}

// chooseName adds a select element for names, of which there may be too many to offer. Any value is valid.
func (l *List) chooseName(name, label, all string, names []string) string {
	s, value := listSelect{Name: l.prefix + name, Label: label, Options: []selectOption{{Label: all}}}, l.filter(name)
	offered := slices.Clip(names[:min(len(names), maxOptions)])
	if value != "" && !slices.Contains(offered, value) {
		offered = append(offered, value)
	}
	for _, n := range offered {
		s.Options = append(s.Options, selectOption{n, n, n == value})
	}
	if len(names) > maxOptions {
		s.Options[0].Label += fmt.Sprintf(" (first %d listed)", maxOptions)
	}
	l.Selects = append(l.Selects, s)
	return value
}

// sortBy sets Order and Descending. The first key is the default. A key that starts with "-" is
// descending on the first click.
func (l *List) sortBy(keys ...string) {
	l.keys = keys
	l.Order, l.Descending = strings.CutPrefix(cmp.Or(l.parameter("sort"), keys[0]), "-")
	if strings.HasPrefix(l.Order, "-") || !slices.Contains(keys, l.Order) && !slices.Contains(keys, "-"+l.Order) {
		l.fail("The parameter %ssort must be one of: %s.", l.prefix, strings.ReplaceAll(" "+strings.Join(keys, ", "), " -", " ")[1:])
		l.Order, l.Descending = strings.CutPrefix(keys[0], "-")
	}
}

// setTotal sets the number of matching rows. A page past the end becomes the last one.
func (l *List) setTotal(total int) {
	l.Total = total
	l.page = min(l.page, l.lastPage())
}

func (l *List) lastPage() int { return max(1, (l.Total+l.Size-1)/l.Size) }

// Offset returns the number of rows before the page.
func (l *List) Offset() int { return (l.page - 1) * l.Size }

// order is a sort key of a slice, as sortBy takes it, with its ascending comparison.
type order[T any] struct {
	key     string
	compare func(a, b T) int
}

func byText[T any](key string, text func(T) string) order[T] {
	return order[T]{key, func(a, b T) int { return runindex.CompareNames(text(a), text(b)) }}
}

func byNumber[T any, N cmp.Ordered](key string, number func(T) N) order[T] {
	return order[T]{key, func(a, b T) int { return cmp.Compare(number(a), number(b)) }}
}

// pageOf filters, sorts and pages a slice, which it does not modify. An item matches if its text
// contains every word of the filter, in any case. Equal items keep their order. text may be nil.
func pageOf[T any](l *List, items []T, text func(T) string, orders ...order[T]) []T {
	items = slices.Clone(items)
	if words := strings.Fields(strings.ToLower(l.Text)); len(words) > 0 && text != nil {
		items = slices.DeleteFunc(items, func(item T) bool {
			has := strings.ToLower(text(item))
			return slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(has, w) })
		})
	}
	if len(orders) > 0 {
		keys, compare := []string{}, map[string]func(a, b T) int{}
		for _, o := range orders {
			keys, compare[strings.TrimPrefix(o.key, "-")] = append(keys, o.key), o.compare
		}
		l.sortBy(keys...)
		by := compare[l.Order]
		slices.SortStableFunc(items, func(a, b T) int {
			if l.Descending {
				a, b = b, a
			}
			return by(a, b)
		})
	}
	l.setTotal(len(items))
	return items[l.Offset():min(l.Offset()+l.Size, len(items))]
}

// With returns the address of the first page with parameters changed. They alternate between name
// and value; an empty value removes one.
func (l *List) With(pairs ...string) string {
	query := maps.Clone(l.query)
	delete(query, l.prefix+"page")
	for pair := range slices.Chunk(pairs, 2) {
		query.Set(l.prefix+pair[0], pair[1])
	}
	maps.DeleteFunc(query, func(_ string, values []string) bool { return values[0] == "" })
	address := strings.TrimSuffix(l.path+"?"+query.Encode(), "?")
	if l.Anchor != "" {
		address += "#" + l.Anchor
	}
	return address
}

// Action returns the address of the filter form.
func (l *List) Action() string { return strings.TrimSuffix(l.path+"#"+l.Anchor, "#") }

// Name returns the name of a parameter in the URL.
func (l *List) Name(name string) string { return l.prefix + name }

// Value returns the value of a parameter.
func (l *List) Value(name string) string { return l.query.Get(l.prefix + name) }

// Filtered reports whether any filter is set.
func (l *List) Filtered() bool {
	return slices.ContainsFunc(l.filters, func(name string) bool { return l.query.Get(name) != "" })
}

// Long reports whether a list that is usually short needs its filter form and pager.
func (l *List) Long() bool { return l.Total > shortList || l.Filtered() }

// Unfiltered returns the address of the list without filters.
func (l *List) Unfiltered() string {
	var pairs []string
	for _, name := range l.filters {
		pairs = append(pairs, strings.TrimPrefix(name, l.prefix), "")
	}
	return l.With(pairs...)
}

// Kept returns the parameters that the filter form passes on: the order, and those of other lists.
func (l *List) Kept() url.Values {
	kept := maps.Clone(l.query)
	maps.DeleteFunc(kept, func(name string, _ []string) bool { return name == l.prefix+"page" || slices.Contains(l.filters, name) })
	return kept
}

// ListColumn is the data of the template "th".
type ListColumn struct{ Label, Class, URL, Sorted string }

// Column returns a sortable header. class is that of the th element.
func (l *List) Column(key, label string, class ...string) ListColumn {
	c, descending := ListColumn{Label: label, Class: strings.Join(class, " ")}, slices.Contains(l.keys, "-"+key)
	if key == l.Order {
		c.Sorted, descending = map[bool]string{false: "ascending", true: "descending"}[l.Descending], !l.Descending
	}
	if descending {
		key = "-" + key
	}
	c.URL = l.With("sort", key)
	return c
}

// ListPager is the position of a page, with the addresses of others. Those that do not exist are "".
type ListPager struct {
	From, To                    int
	First, Previous, Next, Last string
}

// Pager returns the data of the template "pager".
func (l *List) Pager() ListPager {
	p := ListPager{From: l.Offset() + 1, To: min(l.Offset()+l.Size, l.Total)}
	if l.page > 1 {
		p.First, p.Previous = l.With(), l.With("page", strconv.Itoa(l.page-1))
	}
	if l.page < l.lastPage() {
		p.Next, p.Last = l.With("page", strconv.Itoa(l.page+1)), l.With("page", strconv.Itoa(l.lastPage()))
	}
	return p
}
