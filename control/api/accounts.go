package api

// accounts serves the routes with which users get and keep an identity: guest access, sign-in and profiles.
type accounts struct{ *Router }

func (a accounts) register() {
	a.registerProfiles()
	a.registerSignIn()
	a.registerGuests()
	a.registerRecovery()
	a.registerHostToken()
}
