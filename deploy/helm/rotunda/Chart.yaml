apiVersion: v2
name: rotunda
description: Live audio rooms on a mesh of edge nodes. Each release deploys the nodes of one region.
type: application
# Both versions are that of the newest release in CHANGELOG.md. appVersion is the default image tag.
version: 0.4.0
appVersion: "0.4.0"
kubeVersion: ">=1.27.0-0"
