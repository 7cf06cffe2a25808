package brand

import (
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"rotunda/internal/textfile"
)

// SVGPolicy is the Content-Security-Policy for serving an SVG. It stops scripts and external requests when the file is
// opened as a document, so safety does not depend on the checks in parseSVG.
const SVGPolicy = "default-src 'none'; style-src 'unsafe-inline'; img-src data:; font-src data:; frame-ancestors 'none'; sandbox"

const svgNamespace = "http://www.w3.org/2000/svg"

var (
	errFormat = errors.New("not an SVG, PNG, JPEG or WebP image")
	// xmlDeclaration is removed, because it may name the encoding that the file had before its conversion to UTF-8.
	xmlDeclaration = regexp.MustCompile(`^<\?xml\s[^>]*\?>`)
	// activeElements can run scripts or embed other documents.
	activeElements = []string{"script", "foreignobject", "iframe", "embed", "object", "handler"}
)

// parseSVG returns an SVG file as UTF-8, and its aspect ratio. It rejects active content and external references, which
// browsers would silently omit from the image.
func parseSVG(data []byte) (svg []byte, ratio float64, err error) {
	svg, err = textfile.Decode(data)
	svg = bytes.TrimSpace(xmlDeclaration.ReplaceAll(bytes.TrimSpace(svg), nil))
	if err != nil || !bytes.HasPrefix(svg, []byte("<")) {
		return nil, 0, errFormat
	}
	if !utf8.Valid(svg) {
		return nil, 0, errors.New("the SVG is not encoded as UTF-8")
	}
	for d := xml.NewDecoder(bytes.NewReader(svg)); ; {
		token, err := d.Token()
		switch {
		case err == io.EOF && ratio == 0:
			return nil, 0, errFormat
		case err == io.EOF:
			return svg, ratio, nil
		case err != nil:
			return nil, 0, fmt.Errorf("damaged SVG: %w", err)
		}
		if root, ok := token.(xml.StartElement); ok && ratio == 0 {
			if ratio, err = rootRatio(root); err != nil {
				return nil, 0, err
			}
		}
		if what := forbidden(token); what != "" {
			return nil, 0, fmt.Errorf("the SVG contains %s: export it as a plain, self-contained SVG, or as a PNG", what)
		}
	}
}

// forbidden describes what a token contains that a logo must not. It returns "" if there is nothing.
func forbidden(token xml.Token) string {
	switch t := token.(type) {
	case xml.Directive:
		if bytes.Contains(t, []byte("[")) {
			return "entity or attribute declarations"
		}
	case xml.ProcInst:
		if t.Target == "xml-stylesheet" {
			return "an external style sheet"
		}
	case xml.StartElement:
		if slices.Contains(activeElements, strings.ToLower(t.Name.Local)) {
			return fmt.Sprintf("a <%s> element", t.Name.Local)
		}
		for _, a := range t.Attr {
			name, value := strings.ToLower(a.Name.Local), strings.TrimSpace(a.Value)
			if a.Name.Space == "" && strings.HasPrefix(name, "on") {
				return fmt.Sprintf("the event handler %.40s", name)
			}
			if name == "href" && !strings.HasPrefix(value, "#") && !strings.HasPrefix(value, "data:image/") {
				return fmt.Sprintf("a reference to %.60q", value)
			}
		}
	}
	return ""
}

// rootRatio validates the root element and returns its width divided by its height, or 1 if it specifies no size.
func rootRatio(root xml.StartElement) (float64, error) {
	if root.Name.Local != "svg" {
		return 0, errFormat
	}
	if root.Name.Space != svgNamespace {
		return 0, fmt.Errorf("browsers do not display an SVG file without xmlns=%q in its <svg> element", svgNamespace)
	}
	attributes := map[string]string{}
	for _, a := range root.Attr {
		attributes[a.Name.Local] = a.Value
	}
	width, height := attributes["width"], attributes["height"]
	if box := strings.Fields(strings.ReplaceAll(attributes["viewBox"], ",", " ")); len(box) == 4 {
		width, height = box[2], box[3]
	}
	number := func(length string) float64 {
		n, _ := strconv.ParseFloat(strings.TrimRight(length, "ceimnptx"), 64) // without its unit; 0 if invalid
		return n
	}
	if ratio := number(width) / number(height); ratio > 0 && ratio < sideMax {
		return ratio, nil
	}
	return 1, nil
}
