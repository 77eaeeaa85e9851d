# pnpm rejects an install script that is not listed here. koffi needs none, because its binary is prebuilt.
allowBuilds:
  koffi: false
  # The embedded engine, for macOS
  sqlite3: true
