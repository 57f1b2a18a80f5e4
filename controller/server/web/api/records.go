package api

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"net/http"
	"reflect"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"volant/controller/report/record"
	"volant/controller/server/auth"
	"volant/controller/server/storage/damage"
)

// received tells a sender how much of a record the server has stored.
type received struct {
	Size  int64    `json:"size" doc:"The number of bytes of the record that the server has"`
	Facts []string `json:"facts,omitempty" doc:"Digests of facts that the record refers to and the server lacks"`
}

type receipt struct {
	Status int
	Body   received
}

const (
	maxBody    = 80 << 20 // the most that senders send
	bodyWithin = time.Minute
)

// records registers the upload. Controllers of every release send it to /api/v1.
func (v *v2) records() {
	post := huma.Operation{
		OperationID: "send-record", Method: http.MethodPost, Path: "/api/v1/records/{run}", Summary: "Upload the record of a running or finished run",
		MaxBodyBytes: maxBody, BodyReadTimeout: bodyWithin, Tags: []string{"records"}, Metadata: map[string]any{foreignBody: true},
		Description: "The body contains whole segments of the record file, starting at the offset. Status 409 means that the server has a different number of bytes; continue from that offset.",
		Responses:   map[string]*huma.Response{"409": {Description: "The offset does not match the stored record", Content: map[string]*huma.MediaType{"application/json": {Schema: v.ops.OpenAPI().Components.Schemas.Schema(reflect.TypeFor[received](), true, "received")}}}},
	}
	huma.Register(v.ops, post, func(ctx context.Context, in *struct {
		RunInput
		Offset  int64  `query:"offset" minimum:"0" doc:"The position in the file of the first byte"`
		RawBody []byte `contentType:"application/zstd"`
	},
	) (*receipt, error) {
		size, missing, err := v.take(ctx, in.Run, in.Offset, in.RawBody)
		out := &receipt{http.StatusOK, received{size, missing}}
		if refused, ok := errors.AsType[*record.Refused](err); ok && refused.Size >= 0 {
			out.Status, out.Body.Size = http.StatusConflict, refused.Size
			return out, nil
		}
		if err != nil {
			return nil, v.refused(err)
		}
		return out, nil
	})
	facts := huma.Operation{
		OperationID: "send-facts", Method: http.MethodPost, Path: "/api/v1/facts/{name}", Summary: "Upload facts that a record refers to", DefaultStatus: http.StatusNoContent,
		MaxBodyBytes: maxBody, BodyReadTimeout: bodyWithin, Tags: []string{"records"}, Metadata: map[string]any{foreignBody: true},
	}
	huma.Register(v.ops, facts, func(ctx context.Context, in *struct {
		Name    string `path:"name" pattern:"^[0-9a-f]{32}$" doc:"The digest of the facts"`
		RawBody []byte `contentType:"application/zstd"`
	},
	) (*struct{}, error) {
		if err := v.takeFacts(ctx, in.Name, in.RawBody); err != nil {
			return nil, v.refused(err)
		}
		return nil, nil
	})
}

func (v *v2) take(ctx context.Context, id string, offset int64, body []byte) (size int64, missing []string, err error) {
	if archive := v.History.Archive(); archive != nil {
		return archive.Receive(ctx, id, sender(ctx), offset, body)
	}
	return v.Receiver.Take(id, sender(ctx), offset, bytes.NewReader(body))
}

func (v *v2) takeFacts(ctx context.Context, name string, body []byte) error {
	if archive := v.History.Archive(); archive != nil {
		return archive.ReceiveFacts(ctx, name, body)
	}
	return v.Receiver.TakeFacts(name, bytes.NewReader(body))
}

// sender identifies who sends a record: the user, not the token, which may be renewed.
func sender(ctx context.Context) string {
	if p := auth.From(ctx); p != nil {
		return p.Sender()
	}
	return "somebody"
}

// refused returns the response for a record that is not accepted. Senders retry after a server error.
func (v *v2) refused(err error) error {
	if refused, ok := errors.AsType[*record.Refused](err); ok {
		return huma.Error422UnprocessableEntity(refused.Reason)
	}
	v.Log.Warn("Receiving a record failed", "error", err)
	_, message := damage.Explain(err)
	return huma.Error503ServiceUnavailable(cmp.Or(message, "The server could not store the data. Try again later."))
}
