# Copy this file to .github/workflows in the repository of your service document, and
# meridian-plan to its root. The runner needs the meridian binary and access to the admin API.
# Use ephemeral runners, or a pull request could leave code behind that reads the admin token.
name: Meridian plan

on:
  pull_request:
  push:
    branches: [main]

permissions:
  contents: read

defaults:
  run:
    shell: bash # sets pipefail

env:
  MERIDIAN_SERVERS: ${{ vars.MERIDIAN_SERVERS }}

jobs:
  preview:
    if: github.event_name == 'pull_request'
    runs-on: self-hosted
    steps:
      - uses: actions/checkout@v4
      - run: ./meridian-plan preview service.yaml | tee -a "$GITHUB_STEP_SUMMARY"
        env:
          MERIDIAN_TOKEN: ${{ secrets.MERIDIAN_PREVIEW_TOKEN }}

  apply:
    if: github.event_name == 'push'
    runs-on: self-hosted
    environment: production # holds the admin token; restrict it to the main branch
    concurrency: meridian-plan
    steps:
      - uses: actions/checkout@v4
        with:
          ref: refs/heads/main # a repeated or delayed job must not apply an old commit
      - run: ./meridian-plan apply service.yaml
        env:
          MERIDIAN_TOKEN: ${{ secrets.MERIDIAN_APPLY_TOKEN }}
