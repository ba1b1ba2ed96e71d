# terraform.sh adds this to the configuration as an override file.
resource "meridian_location" "lab" {
  latitude = 50.5
}

resource "meridian_profile" "store" {
  ttl = 31
}

resource "meridian_profile" "smtp" {
  failover_delay = "PT21S"
}

resource "meridian_secret" "store" {
  value_wo         = "another test value"
  value_wo_version = 2
}

resource "meridian_record_set" "all" {
  ttl = 32
}

resource "meridian_record_set" "spf" {
  ttl = 33
}
