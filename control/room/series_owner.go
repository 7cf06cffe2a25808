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

// ownerSettings returns the settings that the next occurrence inherits.
func (s *State) ownerSettings() OwnerSettings {
	if s.Series.Owner != nil {
		return *s.Series.Owner
	}
	own := OwnerSettings{s.Details, s.Admission}
	own.Details.Title = s.ownTitle()
	return own
}

// trackOwnerSettings updates the owner's settings before a change is applied. Events contain all settings, so merge must copy only
// the fields that change. Changes by the system count as the owner's, unless they are confined to this occurrence.
func (s *State) trackOwnerSettings(by rotunda.UserID, confined bool, merge func(*OwnerSettings)) {
	if !s.Series.Active() {
		return
	}
	own := s.ownerSettings()
	switch {
	case by != "" && by != s.Series.Repeat.Host, confined: // keep the settings from before the change
	case s.Series.Owner == nil:
		return
	default:
		merge(&own)
	}
	s.Series.Owner = &own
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
