package room

import (
	"reflect"
	"slices"

	"rotunda"
)

// The next occurrence of a series inherits every field of State, except those that have one of these tags:
//
//	series:"-"       the field belongs to one occurrence
//	series:"partly"  a rule in one of the files series_*.go selects what is inherited
//
// A new field of a struct that is inherited needs no further code. TestEveryFieldIsInheritedOrTagged fails for any other field without a tag.

// perOccurrence reports whether a field is declared not to be inherited.
func perOccurrence(f reflect.StructField) bool { return f.Tag.Get("series") == "-" }

// inheritable returns the struct v without the fields that belong to one occurrence.
func inheritable[T any](v T) T {
	for f, value := range reflect.ValueOf(&v).Elem().Fields() {
		if perOccurrence(f) {
			value.SetZero()
		}
	}
	return v
}

// mergeChanges copies to the struct own each inheritable field in which now differs from was.
func mergeChanges[T any](own *T, was, now T) {
	for f, value := range reflect.ValueOf(now).Fields() {
		if !perOccurrence(f) && !reflect.DeepEqual(value.Interface(), reflect.ValueOf(was).FieldByIndex(f.Index).Interface()) {
			reflect.ValueOf(own).Elem().FieldByIndex(f.Index).Set(value)
		}
	}
}

// inherit copies each field of the parts to the field of c that has the same name and type.
func (c *Create) inherit(parts ...any) {
	for _, part := range parts {
		for field, value := range reflect.ValueOf(part).Fields() {
			option := reflect.ValueOf(c).Elem().FieldByName(field.Name)
			if option.CanSet() && option.Type() == field.Type {
				option.Set(value)
			}
		}
	}
}

// inheritance is the state that an occurrence takes from the previous one and that users cannot pass to Create.
type inheritance struct {
	series         Series
	setup          Setup
	policy         Policy
	admission      Admission
	captions       Captions
	interpretation Interpretation
	entrants       Entrants
	bans           []SeriesBan
	cohosts        []EventRole
	team           map[rotunda.UserID]bool // see showPart

	cohostLink    string // hash of an invitation link that the co-host linkIssuer created; admission then has no link
	linkIssuer    rotunda.UserID
	captionIssuer rotunda.UserID // of the caption URL
}

// mayIssue reports whether u is a co-host of the next occurrence, or on the team of its show.
func (in *inheritance) mayIssue(u rotunda.UserID) bool {
	return in.team[u] || slices.ContainsFunc(in.cohosts, func(e EventRole) bool { return e.User == u })
}

// inheritCaptionURL sets the next occurrence's caption URL, by the same rule as for the invitation link.
func (in *inheritance) inheritCaptionURL(s *State) {
	owner, issuer := s.Series.Repeat.Host, s.Issuer(CaptionURL)
	switch last := s.issues[CaptionURL]; {
	case last.By == owner && !last.Revoked.IsZero(): // the owner's settings still have the key
		in.captionIssuer = owner
	case issuer == "" || issuer == owner || in.mayIssue(issuer):
		in.captions.KeyHash, in.captionIssuer = s.Captions.KeyHash, issuer
	default:
		in.captions.KeyHash = ""
	}
}

// joinSeries adds the events that make a newly created room an occurrence of a series, if it is one.
func (c Create) joinSeries(d *draft) error {
	in := c.inherited
	if in == nil {
		return c.Repeat.decide(d)
	}
	d.emitAsNode(EventSeries{Series: &in.series, Entrants: in.entrants})
	for _, language := range in.interpretation.Languages {
		d.emitAsNode(EventLanguageAdded{Language: language})
	}
	captions := in.captions
	captions.KeyHash = ""
	if !reflect.ValueOf(captions).IsZero() {
		d.emitAsNode(EventCaptions{Captions: captions})
	}
	in.appointCohosts(d)
	if in.captions.KeyHash != "" {
		in.emitAs(d, in.captionIssuer, EventCaptions{Captions: in.captions})
	}
	d.copyBans(in.bans, c.OlderNodes)
	return nil
}

// emitAs adds an event that issues a credential in the name of its issuer, so that the credential still ends with their role.
func (in *inheritance) emitAs[B Body](d *draft, issuer rotunda.UserID, body B) {
	actor := d.actor
	d.actor = Actor{User: issuer, System: issuer == ""}
	if in.team[issuer] {
		d.actor.Show = d.Show
	}
	d.emit(body)
	d.actor = actor
}
