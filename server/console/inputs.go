package console

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

var (
	// guardName matches the fields that can only prevent a change.
	guardName = regexp.MustCompile(`^(expected_(revision|client)|record_revision|validate_only|plan|protect)$`)
	// capital matches the letter with which a word begins in the other spelling of protobuf's JSON.
	capital = regexp.MustCompile(`[A-Z]`)
)

// withEveryInput moves each field of a request to the place where the call expects it, and refuses a request
// with an input that would have no effect. The gateway would drop such an input, and make the call without it
// (see the package comment).
func withEveryInput(refuse refuseFunc) runtime.Middleware {
	calls := sync.OnceValue(describedCalls)
	return func(next runtime.HandlerFunc) runtime.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request, variables map[string]string) {
			route, _ := runtime.HTTPPattern(r.Context())
			arranged, err := calls()[callKey(r.Method, route.String())].arrange(r, variables)
			if err != nil {
				refuse(w, r, status.Error(codes.InvalidArgument, err.Error()))
				return
			}
			next(w, arranged, variables)
		}
	}
}

// place is a part of a request.
type place string

const (
	inPath place = "path"
	inURL  place = "URL"
	inBody place = "body"
)

// input is a field as the caller has written it.
type input struct {
	key   string
	from  place
	texts []string        // the values in the path or the URL
	raw   json.RawMessage // the value in the body
}

// slot is a field in the place where the call expects it.
type slot struct {
	name  string
	place place
}

// arrange returns r with each input in its slot.
func (c *call) arrange(r *http.Request, variables map[string]string) (*http.Request, error) {
	inputs, err := c.inputsOf(r, variables)
	if err != nil {
		return nil, err
	}
	filled := map[slot]*input{}
	for i := range inputs {
		if err := c.fill(filled, &inputs[i]); err != nil {
			return nil, fmt.Errorf("%.60s: %w", inputs[i].key, err)
		}
	}
	query := url.Values{}
	body := []io.Reader{strings.NewReader("{")}
	separator := ""
	for at, in := range filled {
		if at.place == inURL && len(in.texts) > 0 {
			query[at.name] = in.texts
		}
		if at.place == inBody {
			body = append(body, strings.NewReader(separator+strconv.Quote(at.name)+":"), bytes.NewReader(in.raw))
			separator = ","
		}
	}
	r = r.Clone(r.Context())
	r.URL.RawQuery = query.Encode()
	r.Body = io.NopCloser(io.MultiReader(append(body, strings.NewReader("}"))...))
	return r, nil
}

// inputsOf returns the inputs in the path, the URL and the body of r, in this order.
func (c *call) inputsOf(r *http.Request, variables map[string]string) ([]input, error) {
	var inputs []input
	for key, value := range variables {
		inputs = append(inputs, input{key: key, from: inPath, texts: []string{value}})
	}
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return nil, fmt.Errorf("the parameters of the URL are malformed: %w", err)
	}
	for _, key := range slices.Sorted(maps.Keys(query)) {
		inputs = append(inputs, input{key: key, from: inURL, texts: query[key]})
	}
	fields, err := c.fieldsOf(r.Body)
	if c.isWebhook {
		fields = slices.DeleteFunc(fields, func(in input) bool { return !c.inURL[protoName(in.key)] })
	} else if err != nil {
		return nil, err
	}
	return append(inputs, fields...), nil
}

// fieldsOf returns the fields of a JSON object, including repeated fields. The body may be empty, and also
// null if the call expects none. After an error, it returns the fields that precede the error.
func (c *call) fieldsOf(body io.Reader) (fields []input, err error) {
	d := json.NewDecoder(body)
	first, err := d.Token()
	switch {
	case errors.Is(err, io.EOF):
		return nil, nil
	case err != nil:
	case first == json.Delim('{'):
		fields, err = restOfObject(d)
	case first != nil || len(c.inBody) > 0:
		err = errors.New("it must begin with {")
	}
	if err != nil {
		return fields, fmt.Errorf("the body is not a JSON object: %w", err)
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return fields, errors.New("the body continues after its JSON object: put all fields into one object")
	}
	return fields, nil
}

// restOfObject reads the fields of an object and its closing brace.
func restOfObject(d *json.Decoder) (fields []input, err error) {
	for d.More() {
		key, err := d.Token()
		if err != nil {
			return fields, err
		}
		in := input{key: fmt.Sprint(key), from: inBody}
		if err := d.Decode(&in.raw); err != nil {
			return fields, err
		}
		fields = append(fields, in)
	}
	_, err = d.Token()
	return fields, err
}

// protoName returns the name that a field has in the .proto files: record_revision for recordRevision.
func protoName(name string) string {
	return capital.ReplaceAllStringFunc(name, func(letter string) string {
		return "_" + strings.ToLower(letter)
	})
}

// slotOf returns the slot of an input. The slot has no place if the call has no such field. A name that the
// call has in the URL and in the body stays where it is, unless it begins with the name of the resource.
func (c *call) slotOf(filled map[slot]*input, in *input) slot {
	name := protoName(in.key)
	var ofResource bool
	if c.resource != "" {
		name, ofResource = strings.CutPrefix(name, c.resource+".")
	}
	_, isField := c.inBody[name]
	switch {
	case in.from == inPath, filled[slot{name, inPath}] != nil:
		return slot{name, inPath}
	case isField && (in.from == inBody || ofResource || !c.inURL[name]):
		return slot{name, inBody}
	case c.inURL[name]:
		return slot{name, inURL}
	}
	return slot{name: name}
}

// fill puts an input into its slot.
func (c *call) fill(filled map[slot]*input, in *input) error {
	at := c.slotOf(filled, in)
	switch {
	case at.place == "" && c.onlyReads && guardName.MatchString(at.name):
		return nil // There is no change to prevent.
	case at.place == "":
		return errors.New("this call has no such field: use a name from /openapi.json, or remove the field")
	case string(in.raw) == "null" && at.place != inBody:
		return nil // In the JSON mapping of protobuf, null means that a field is left out.
	case (string(in.raw) == `""` || slices.Contains(in.texts, "")) && !c.mayBeEmpty(at, in):
		return errors.New("empty: give a value, or leave the field out")
	}
	if err := c.convert(at, in); err != nil {
		return err
	}
	switch other := filled[at]; {
	case other == nil:
		filled[at] = in
	case other.from == in.from:
		return fmt.Errorf("given twice in the %s: remove one", in.from)
	case other.describeValue() != in.describeValue():
		return fmt.Errorf("the %s says %.40s, but the %s says %.40s: remove one", other.from, other.describeValue(),
			in.from, in.describeValue())
	}
	return nil
}

// mayBeEmpty reports whether an input may be the empty text. The API takes an empty field for a missing one,
// so an unset variable of a script could widen a change.
func (c *call) mayBeEmpty(at slot, in *input) bool {
	ofResource := c.resource != "" && in.from == inBody && at.place == inBody
	return c.onlyReads || ofResource || at.name == "comment" || at.name == "reason"
}

// convert gives an input the form of the place that it moves to.
func (c *call) convert(at slot, in *input) (err error) {
	if at.place != inBody && in.from == inBody {
		in.texts, err = textsOf(in.raw)
	}
	if at.place != inBody || in.from == inBody {
		return err
	}
	var value any = in.texts
	switch jsonType := c.inBody[at.name]; {
	case jsonType == "array":
	case len(in.texts) > 1:
		return errors.New("given twice in the URL: remove one")
	case jsonType == "boolean":
		if value, err = strconv.ParseBool(in.texts[0]); err != nil {
			return fmt.Errorf("%.40q is not a boolean: use true or false", in.texts[0])
		}
	default:
		value = in.texts[0] // Numbers may be strings, too.
	}
	in.raw, err = json.Marshal(value)
	return err
}

// textsOf returns a single JSON value, or the elements of a list, as the values of a URL parameter.
func textsOf(raw json.RawMessage) (texts []string, err error) {
	var elements []json.RawMessage
	if json.Unmarshal(raw, &elements) != nil {
		elements = []json.RawMessage{raw}
	}
	for _, e := range elements {
		text := string(e)
		if strings.ContainsAny(text[:1], "{[n") {
			return nil, fmt.Errorf("%.40s is not a text, a number or a boolean", e)
		}
		_ = json.Unmarshal(e, &text) // A number or a boolean stays as it is written.
		texts = append(texts, text)
	}
	return texts, nil
}

// describeValue returns the value of an input in the same words for every place.
func (in *input) describeValue() string {
	texts := in.texts
	if in.raw != nil {
		var err error
		if texts, err = textsOf(in.raw); err != nil {
			return string(in.raw)
		}
	}
	return strings.Trim(fmt.Sprintf("%q", texts), "[]")
}
