package api

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
)

// List is a JSON array that is never null.
type List[T any] []T

// MarshalJSON implements json.Marshaler.
func (l List[T]) MarshalJSON() ([]byte, error) { return json.Marshal(append([]T{}, l...)) }

// TransformSchema implements huma.SchemaTransformer.
func (List[T]) TransformSchema(_ huma.Registry, s *huma.Schema) *huma.Schema {
	s.Nullable = false
	return s
}

// each converts the items of a list.
func each[T, U any](list []T, convert func(T) U) []U {
	out := make([]U, len(list))
	for i, item := range list {
		out[i] = convert(item)
	}
	return out
}

// Paging are the query parameters of every list.
type Paging struct {
	Limit  int    `query:"limit" minimum:"1" maximum:"500" default:"100" doc:"The maximum number of items"`
	Cursor string `query:"cursor" maxLength:"4000" doc:"The next_cursor of the previous page"`
}

// Page is a part of a list.
type Page[T any] struct {
	Items      List[T] `json:"items"`
	NextCursor *string `json:"next_cursor" doc:"Null on the last page"`
}

// lastKey returns the key of the last item of the previous page, or zero for the first page.
func lastKey[K any](p Paging) (key K, err error) {
	if p.Cursor == "" {
		return key, nil
	}
	text, err := base64.RawURLEncoding.DecodeString(p.Cursor)
	if err != nil || json.Unmarshal(text, &key) != nil {
		return key, huma.Error400BadRequest("The cursor is not a next_cursor of this list.")
	}
	return key, nil
}

// pageFrom returns a page of a list that fetch reads in parts: up to n items that follow a key.
func pageFrom[T any, K cmp.Ordered](p Paging, key func(T) K, fetch func(after K, n int) ([]T, error)) (Page[T], error) {
	after, err := lastKey[K](p)
	if err != nil {
		return Page[T]{}, err
	}
	items, err := fetch(after, p.Limit+1)
	if err != nil || len(items) <= p.Limit {
		return Page[T]{Items: items}, err
	}
	text, err := json.Marshal(key(items[p.Limit-1]))
	return Page[T]{items[:p.Limit], new(base64.RawURLEncoding.EncodeToString(text))}, err
}

// pageByKey returns a page of a list, in the order of a unique key. It computes each key once.
func pageByKey[T any, K cmp.Ordered](p Paging, items []T, key func(T) K) (Page[T], error) {
	type entry struct {
		key      K
		position int
	}
	page, err := pageFrom(p, func(e entry) K { return e.key }, func(after K, _ int) ([]entry, error) {
		entries := make([]entry, 0, len(items))
		for i, item := range items {
			if k := key(item); p.Cursor == "" || k > after {
				entries = append(entries, entry{k, i})
			}
		}
		slices.SortFunc(entries, func(a, b entry) int { return cmp.Compare(a.key, b.key) })
		return entries, nil
	})
	return convertPage(page, func(e entry) T { return items[e.position] }), err
}

// convertPage converts the items of a page. A client that reads all pages would cause quadratic
// work if each of its requests converted the whole list.
func convertPage[T, U any](page Page[T], convert func(T) U) Page[U] {
	return Page[U]{each(page.Items, convert), page.NextCursor}
}

// pageInOrder returns a page of a list whose items have no key but their position.
func pageInOrder[T any](p Paging, items []T) (Page[T], error) {
	positions := make([]int, len(items))
	for i := range positions {
		positions[i] = i
	}
	page, err := pageByKey(p, positions, func(i int) int { return i })
	return convertPage(page, func(i int) T { return items[i] }), err
}

func (p Paging) paging() Paging { return p }

// paged is an input that embeds Paging.
type paged interface{ paging() Paging }

// listByKey registers an operation that answers with pageByKey.
func listByKey[I paged, T any, K cmp.Ordered](v *v2, o huma.Operation, key func(T) K, all func(context.Context, *I) ([]T, error)) {
	respond(v, o, func(ctx context.Context, in *I) (Page[T], error) {
		items, err := all(ctx, in)
		if err != nil {
			return Page[T]{}, err
		}
		return pageByKey((*in).paging(), items, key)
	})
}

// listInOrder registers an operation that answers with pageInOrder.
func listInOrder[I paged, T any](v *v2, o huma.Operation, all func(context.Context, *I) ([]T, error)) {
	respond(v, o, func(ctx context.Context, in *I) (Page[T], error) {
		items, err := all(ctx, in)
		if err != nil {
			return Page[T]{}, err
		}
		return pageInOrder((*in).paging(), items)
	})
}

// ByID names an item of a collection.
type ByID[K any] struct {
	ID K `path:"id"`
}

// IDBody is the input of an operation on an item that takes a body.
type IDBody[K, B any] struct {
	ByID[K]
	Body B
}

// collection is a list that is read whole.
type collection[T any, K cmp.Ordered] struct {
	noun string
	key  func(T) K
	all  func(context.Context) ([]T, error)
}

func (c collection[T, K]) find(ctx context.Context, key K) (item T, err error) {
	items, err := c.all(ctx)
	i := slices.IndexFunc(items, func(item T) bool { return c.key(item) == key })
	if err != nil || i < 0 {
		return item, cmp.Or[error](err, model.NotFoundError("There is no such "+c.noun+"."))
	}
	return items[i], nil
}

// register adds the operations that list the collection and get one item. id is the singular in
// their IDs.
func (c collection[T, K]) register(v *v2, path, id string) {
	listByKey(v, op("GET "+path, "list-"+id+"s", "List "+c.noun+"s"), c.key, func(ctx context.Context, _ *Paging) ([]T, error) { return c.all(ctx) })
	respond(v, op("GET "+path+"/{id}", "get-"+id, "Get one "+c.noun), func(ctx context.Context, in *ByID[K]) (T, error) {
		return c.find(ctx, in.ID)
	})
}

// OfJob are the query parameters that select a project and a job.
type OfJob struct {
	Project string `query:"project" maxLength:"500"`
	Job     string `query:"job" maxLength:"500" doc:"PROJECT/JOB, or the name of a job in any project"`
}

// has reports whether the filter includes a job with the name PROJECT/JOB.
func (f OfJob) has(name string) bool {
	project, job, _ := strings.Cut(name, "/")
	return !differs(f.Project, project) && (!differs(f.Job, name) || f.Job == job)
}

func (f OfJob) runQuery() model.RunQuery {
	q := model.RunQuery{Project: f.Project, Job: f.Job, Adhoc: strings.HasSuffix("/"+f.Job, "/"+jobs.AdhocName)}
	if !q.Adhoc && !strings.Contains(f.Job, "/") {
		q.Job, q.JobName = "", f.Job
	}
	return q
}

// sortOrder splits the value of a parameter sort.
func sortOrder(sort string) (key string, ascending bool) {
	key, descending := strings.CutPrefix(sort, "-")
	return key, !descending
}
