package room

import (
	"cmp"
	"slices"

	"rotunda"
)

// OwnerSettings is the settings of a recurring room without the changes that co-hosts, substitute hosts and room tokens have made.
// Their changes apply to one occurrence only, because later ones are published under the owner's name.
// The invitation link is an exception; see inheritLink.
// A State never modifies its OwnerSettings in place.
type OwnerSettings struct {
	Details   Details   `json:"details"`
	Admission Admission `json:"admission,omitzero"`
}

// confined reports whether the actor's changes must stay in this occurrence.
func (d *draft) confined() bool {
	return d.Series.Active() && (d.actor.Confined || d.Temporary(d.actor.User))
}

// inheritable reports whether the next occurrence can inherit the effect of e.
func (e Event) inheritable() bool {
	return e.Type == EventEdited || e.Type == EventAdmission || e.Type == EventRole && e.Role == rotunda.Cohost || e.Type == EventRemoved && e.Ban
}

// ownerSettings returns the settings that the next occurrence inherits.
func (s *State) ownerSettings() OwnerSettings {
	if s.Series.Owner != nil {
		return *s.Series.Owner
	}
	own := OwnerSettings{s.Details, s.Admission}
	own.Details.Title = s.ownTitle()
	return own
}

// applySeries replaces the series. The owner's settings and the temporary co-hosts remain for as long as the series is active.
func (s *State) applySeries(e Event) {
	own, temporary := s.Series.Owner, s.Series.Temporary
	replace(&s.Series, e.Series)
	replace(&s.Setup.Record, e.RecordSeries)
	if s.Series.Owner, s.Series.Temporary = nil, nil; s.Series.Active() {
		s.Series.Owner, s.Series.Temporary = own, temporary
	}
}

// trackOwnerSettings updates the owner's settings. It must be called before e is applied. Events contain all settings,
// so only the fields that e changes count as the owner's. Changes by the system count as the owner's too.
func (s *State) trackOwnerSettings(e Event) {
	if !s.Series.Active() || e.Type != EventEdited && e.Type != EventAdmission {
		return
	}
	own, host := s.ownerSettings(), s.Series.Repeat.Host
	switch {
	case e.By != "" && e.By != host, e.Confined, e.Reason == RoleEnded: // keep the settings from before the change
	case s.Series.Owner == nil:
		return
	case e.Type == EventEdited && e.Details != nil:
		own.mergeDetails(s.Details, *e.Details)
	case e.Type == EventAdmission && e.Admission != nil:
		own.mergeAdmission(s.Admission, *e.Admission, host)
	}
	s.Series.Owner = new(own)
}

func (o *OwnerSettings) mergeDetails(was, now Details) {
	d := &o.Details
	mergeField(&d.Title, was.Title, now.Title)
	mergeField(&d.Description, was.Description, now.Description)
	mergeField(&d.Rules, was.Rules, now.Rules)
	mergeField(&d.Language, was.Language, now.Language)
	if !slices.Equal(was.Tags, now.Tags) {
		d.Tags = now.Tags
	}
	if was.Mode != now.Mode || was.Policy != now.Policy { // they depend on each other
		d.Mode, d.Policy = now.Mode, now.Policy
	}
	d.Askers = mergeUsers(d.Askers, was.Askers, now.Askers, AskersMax)
}

func (o *OwnerSettings) mergeAdmission(was, now Admission, owner rotunda.UserID) {
	a := &o.Admission
	mergeField(&a.Unlisted, was.Unlisted, now.Unlisted)
	mergeField(&a.WasPublic, was.WasPublic, now.WasPublic)
	mergeField(&a.SignedIn, was.SignedIn, now.SignedIn)
	mergeField(&a.Link, was.Link, now.Link)
	a.Members = mergeUsers(a.Members, was.Members, now.Members, MembersMax)
	if a.Unlisted {
		a.Creator = cmp.Or(a.Creator, owner) // Create stores an admission only if it has a creator
	}
}

// mergeField sets *own to now if now differs from was.
func mergeField[T comparable](own *T, was, now T) {
	if was != now {
		*own = now
	}
}

// mergeUsers returns own with the additions and removals that lead from was to now, sorted and with at most limit users.
func mergeUsers(own, was, now []rotunda.UserID, limit int) (merged []rotunda.UserID) {
	for _, u := range own {
		if slices.Contains(now, u) || !slices.Contains(was, u) {
			merged = append(merged, u)
		}
	}
	for _, u := range now {
		if !slices.Contains(was, u) && !slices.Contains(merged, u) && len(merged) < limit {
			merged = append(merged, u)
		}
	}
	slices.Sort(merged)
	return merged
}
