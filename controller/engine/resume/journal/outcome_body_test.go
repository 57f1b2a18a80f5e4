package journal

import (
	"bytes"
	"reflect"
	"testing"

	"volant/internal/py/value"
	"volant/wire"
	"volant/wire/frame"
)

func TestEachFieldOfAnOutcomeIsEncodedAsByReflection(t *testing.T) {
	for i := range reflect.TypeFor[Outcome]().NumField() {
		o := new(Outcome)
		switch field := reflect.ValueOf(o).Elem().Field(i); field.Kind() {
		case reflect.String:
			field.SetString("text")
		case reflect.Bool:
			field.SetBool(true)
		case reflect.Slice:
			field.Set(reflect.MakeSlice(field.Type(), 1, 1))
		case reflect.Pointer:
			field.Set(reflect.New(field.Type().Elem()))
		case reflect.Struct:
			field.Set(reflect.ValueOf(wire.Dict{Dict: value.DictOf("key", "value")}))
		default:
			field.Set(reflect.ValueOf(300).Convert(field.Type()))
		}
		want, wantErr := frame.Marshal(o)
		got, err := encode(o, new([]byte))
		if err != nil || wantErr != nil || !bytes.Equal(got, want) {
			t.Errorf("%s: want %x (%v), got %x (%v)", reflect.TypeFor[Outcome]().Field(i).Name, want, wantErr, got, err)
		}
	}
}
