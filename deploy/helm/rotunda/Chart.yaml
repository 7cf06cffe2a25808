apiVersion: v2
name: rotunda
description: Live audio rooms on a mesh of edge nodes. Each release deploys the nodes of one region.
type: application
version: 0.1.0
appVersion: "0.1.0"
kubeVersion: ">=1.27.0-0"
