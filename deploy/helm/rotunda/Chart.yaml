apiVersion: v2
name: rotunda
description: Live audio rooms on a mesh of nodes. Each release deploys the nodes of one region.
type: application
# `make reference` copies both versions from the file VERSION. appVersion is the default image tag.
version: 0.10.0
appVersion: "0.10.0"
kubeVersion: ">=1.27.0-0"
