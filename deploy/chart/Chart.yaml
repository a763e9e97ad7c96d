apiVersion: v2
name: vicinal
description: A cluster of Vicinal, a vector database
version: 0.1.1
kubeVersion: ">=1.27.0-0"
