#!/usr/bin/env node
/** The executable that `npm create @microcluster` runs. */
export {};
