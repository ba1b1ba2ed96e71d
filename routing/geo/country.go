package geo

import (
	"slices"
	"strings"

	"meridian/routing"
)

// countryPoints gives each country a point where its users are assumed to be.
//
// The points come from zone.tab in tzdata (public domain). If a country has several time zones, the
// largest city is used. India uses Mumbai, and the United States uses its mean centre of population
// (Census 2020). We added BV, HM and the codes that begin with X, which are not in zone.tab.
const countryPoints = `
AD 42.50,1.52  AE 25.30,55.30  AF 34.52,69.20  AG 17.05,-61.80  AI 18.20,-63.07  AL 41.33,19.83
AM 40.18,44.50  AO -8.80,13.23  AQ -77.83,166.60  AR -34.60,-58.45  AS -14.27,-170.70  AT 48.22,16.33
AU -33.87,151.22  AW 12.50,-69.97  AX 60.10,19.95  AZ 40.38,49.85  BA 43.87,18.42  BB 13.10,-59.62
BD 23.72,90.42  BE 50.83,4.33  BF 12.37,-1.52  BG 42.68,23.32  BH 26.38,50.58  BI -3.38,29.37
BJ 6.48,2.62  BL 17.88,-62.85  BM 32.28,-64.77  BN 4.93,114.92  BO -16.50,-68.15  BQ 12.15,-68.28
BR -23.53,-46.62  BS 25.08,-77.35  BT 27.47,89.65  BV -54.42,3.36  BW -24.65,25.92  BY 53.90,27.57
BZ 17.50,-88.20  CA 43.65,-79.38  CC -12.17,96.92  CD -4.30,15.30  CF 4.37,18.58  CG -4.27,15.28
CH 47.38,8.53  CI 5.32,-4.03  CK -21.23,-159.77  CL -33.45,-70.67  CM 4.05,9.70  CN 31.23,121.47
CO 4.60,-74.08  CR 9.93,-84.08  CU 23.13,-82.37  CV 14.92,-23.52  CW 12.18,-69.00  CX -10.42,105.72
CY 35.17,33.37  CZ 50.08,14.43  DE 52.50,13.37  DJ 11.60,43.15  DK 55.67,12.58  DM 15.30,-61.40
DO 18.47,-69.90  DZ 36.78,3.05  EC -2.17,-79.83  EE 59.42,24.75  EG 30.05,31.25  EH 27.15,-13.20
ER 15.33,38.88  ES 40.40,-3.68  ET 9.03,38.70  FI 60.17,24.97  FJ -18.13,178.42  FK -51.70,-57.85
FM 6.97,158.22  FO 62.02,-6.77  FR 48.87,2.33  GA 0.38,9.45  GB 51.51,-0.13  GD 12.05,-61.75
GE 41.72,44.82  GF 4.93,-52.33  GG 49.45,-2.54  GH 5.55,-0.22  GI 36.13,-5.35  GL 64.18,-51.73
GM 13.47,-16.65  GN 9.52,-13.72  GP 16.23,-61.53  GQ 3.75,8.78  GR 37.97,23.72  GS -54.27,-36.53
GT 14.63,-90.52  GU 13.47,144.75  GW 11.85,-15.58  GY 6.80,-58.17  HK 22.28,114.15  HM -53.10,73.51
HN 14.10,-87.22  HR 45.80,15.97  HT 18.53,-72.33  HU 47.50,19.08  ID -6.17,106.80  IE 53.33,-6.25
IL 31.78,35.22  IM 54.15,-4.47  IN 19.08,72.88  IO -7.33,72.42  IQ 33.35,44.42  IR 35.67,51.43
IS 64.15,-21.85  IT 41.90,12.48  JE 49.18,-2.11  JM 17.97,-76.79  JO 31.95,35.93  JP 35.65,139.74
KE -1.28,36.82  KG 42.90,74.60  KH 11.55,104.92  KI 1.42,173.00  KM -11.68,43.27  KN 17.30,-62.72
KP 39.02,125.75  KR 37.55,126.97  KW 29.33,47.98  KY 19.30,-81.38  KZ 43.25,76.95  LA 17.97,102.60
LB 33.88,35.50  LC 14.02,-61.00  LI 47.15,9.52  LK 6.93,79.85  LR 6.30,-10.78  LS -29.47,27.50
LT 54.68,25.32  LU 49.60,6.15  LV 56.95,24.10  LY 32.90,13.18  MA 33.65,-7.58  MC 43.70,7.38
MD 47.00,28.83  ME 42.43,19.27  MF 18.07,-63.08  MG -18.92,47.52  MH 7.15,171.20  MK 41.98,21.43
ML 12.65,-8.00  MM 16.78,96.17  MN 47.92,106.88  MO 22.20,113.54  MP 15.20,145.75  MQ 14.60,-61.08
MR 18.10,-15.95  MS 16.72,-62.22  MT 35.90,14.52  MU -20.17,57.50  MV 4.17,73.50  MW -15.78,35.00
MX 19.40,-99.15  MY 3.17,101.70  MZ -25.97,32.58  NA -22.57,17.10  NC -22.27,166.45  NE 13.52,2.12
NF -29.05,167.97  NG 6.45,3.40  NI 12.15,-86.28  NL 52.37,4.90  NO 59.92,10.75  NP 27.72,85.32
NR -0.52,166.92  NU -19.02,-169.92  NZ -36.87,174.77  OM 23.60,58.58  PA 8.97,-79.53  PE -12.05,-77.05
PF -17.53,-149.57  PG -9.50,147.17  PH 14.59,120.97  PK 24.87,67.05  PL 52.25,21.00  PM 47.05,-56.33
PN -25.07,-130.08  PR 18.47,-66.11  PS 31.53,35.09  PT 38.72,-9.13  PW 7.33,134.48  PY -25.27,-57.67
QA 25.28,51.53  RE -20.87,55.47  RO 44.43,26.10  RS 44.83,20.50  RU 55.76,37.62  RW -1.95,30.07
SA 24.63,46.72  SB -9.53,160.20  SC -4.67,55.47  SD 15.60,32.53  SE 59.33,18.05  SG 1.28,103.85
SH -15.92,-5.70  SI 46.05,14.52  SJ 78.00,16.00  SK 48.15,17.12  SL 8.50,-13.25  SM 43.92,12.47
SN 14.67,-17.43  SO 2.07,45.37  SR 5.83,-55.17  SS 4.85,31.62  ST 0.33,6.73  SV 13.70,-89.20
SX 18.05,-63.05  SY 33.50,36.30  SZ -26.30,31.10  TC 21.47,-71.13  TD 12.12,15.05  TF -49.35,70.22
TG 6.13,1.22  TH 13.75,100.52  TJ 38.58,68.80  TK -9.37,-171.23  TL -8.55,125.58  TM 37.95,58.38
TN 36.80,10.18  TO -21.13,-175.20  TR 41.02,28.97  TT 10.65,-61.52  TV -8.52,179.22  TW 25.05,121.50
TZ -6.80,39.28  UA 50.43,30.52  UG 0.32,32.42  UM 19.28,166.62  US 37.42,-92.35  UY -34.91,-56.21
UZ 41.33,69.30  VA 41.90,12.45  VC 13.15,-61.23  VE 10.50,-66.93  VG 18.45,-64.62  VI 18.35,-64.93
VN 10.75,106.67  VU -17.67,168.42  WF -13.30,-176.17  WS -13.83,-171.73  XE 17.49,-62.98  XJ 70.98,-8.53
XK 42.67,21.17  XS 17.63,-63.24  YE 12.75,45.20  YT -12.78,45.23  ZA -26.25,28.00  ZM -15.42,28.28
ZW -17.83,31.05
`

// Country returns the representative point of a country, or of a state of Australia, Canada or the
// United States. It returns false for regional groupings and WORLD.
func Country(code routing.GeoCode) (Coordinates, bool) {
	if len(code) == len("US") {
		return findPoint(countryPoints, string(code))
	}
	return findState(code)
}

// statePoints lists each state's code, a point near its centre of population, and its names. The
// ISO 3166-2 name comes first, followed by other spellings. DB-IP and IPinfo identify states only
// by name.
const statePoints = `
AU-ACT -35.28,149.13 Australian Capital Territory
AU-NSW -33.75,150.90 New South Wales
AU-NT -12.90,131.10 Northern Territory
AU-QLD -26.60,152.60 Queensland
AU-SA -34.90,138.60 South Australia
AU-TAS -42.40,147.10 Tasmania
AU-VIC -37.80,145.00 Victoria
AU-WA -31.95,115.90 Western Australia
CA-AB 52.20,-113.80 Alberta
CA-BC 49.40,-122.60 British Columbia
CA-MB 49.90,-97.20 Manitoba
CA-NB 46.00,-66.00 New Brunswick
CA-NL 47.80,-54.00 Newfoundland and Labrador|Newfoundland
CA-NS 44.90,-63.40 Nova Scotia
CA-NT 62.45,-114.37 Northwest Territories
CA-NU 63.75,-68.52 Nunavut
CA-ON 43.80,-79.60 Ontario
CA-PE 46.24,-63.13 Prince Edward Island
CA-QC 45.70,-73.20 Quebec|Québec
CA-SK 51.30,-105.80 Saskatchewan
CA-YT 60.72,-135.06 Yukon|Yukon Territory
US-AK 61.30,-149.50 Alaska
US-AL 33.00,-86.80 Alabama
US-AR 35.10,-92.60 Arkansas
US-AZ 33.40,-111.90 Arizona
US-CA 35.50,-119.40 California
US-CO 39.50,-105.20 Colorado
US-CT 41.50,-72.90 Connecticut
US-DC 38.91,-77.02 District of Columbia|Washington, D.C.|Washington D.C.|Washington DC
US-DE 39.40,-75.60 Delaware
US-FL 27.80,-81.60 Florida
US-GA 33.40,-83.90 Georgia
US-HI 21.10,-157.50 Hawaii|Hawai'i
US-IA 42.00,-93.00 Iowa
US-ID 44.00,-115.10 Idaho
US-IL 41.30,-88.40 Illinois
US-IN 40.10,-86.30 Indiana
US-KS 38.50,-96.70 Kansas
US-KY 37.80,-85.20 Kentucky
US-LA 30.60,-91.50 Louisiana
US-MA 42.30,-71.40 Massachusetts
US-MD 39.10,-76.80 Maryland
US-ME 44.30,-69.70 Maine
US-MI 42.90,-84.20 Michigan
US-MN 45.20,-93.60 Minnesota
US-MO 38.40,-92.20 Missouri
US-MS 32.60,-89.60 Mississippi
US-MT 46.80,-111.20 Montana
US-NC 35.60,-79.70 North Carolina
US-ND 47.40,-99.50 North Dakota
US-NE 41.10,-97.40 Nebraska
US-NH 43.10,-71.50 New Hampshire
US-NJ 40.40,-74.40 New Jersey
US-NM 34.70,-106.30 New Mexico
US-NV 37.20,-116.30 Nevada
US-NY 41.50,-74.60 New York
US-OH 40.50,-82.80 Ohio
US-OK 35.60,-96.80 Oklahoma
US-OR 44.70,-122.60 Oregon
US-PA 40.50,-77.00 Pennsylvania
US-RI 41.70,-71.50 Rhode Island
US-SC 34.00,-81.00 South Carolina
US-SD 44.00,-99.00 South Dakota
US-TN 35.80,-86.40 Tennessee
US-TX 30.90,-97.40 Texas
US-UT 40.40,-111.90 Utah
US-VA 37.80,-77.80 Virginia
US-VT 44.10,-72.80 Vermont
US-WA 47.40,-121.60 Washington
US-WI 43.70,-89.00 Wisconsin
US-WV 38.80,-80.80 West Virginia
US-WY 42.70,-107.00 Wyoming
`

// findState returns the representative coordinates of a state, given a code such as US-WA.
func findState(code routing.GeoCode) (Coordinates, bool) {
	for line := range strings.Lines(statePoints) {
		if rest, ok := strings.CutPrefix(line, string(code)+" "); ok && code != "" {
			point, _, _ := strings.Cut(rest, " ")
			at, err := parsePoint(point)
			return at, err == nil
		}
	}
	return Coordinates{}, false
}

// State returns the code of a state of Australia, Canada or the United States, given its ISO 3166-2
// suffix ("WA") or its English name ("Washington"). It returns false if the state is unknown.
func State(country routing.GeoCode, s string) (routing.GeoCode, bool) {
	if country != "AU" && country != "CA" && country != "US" {
		return "", false
	}
	if _, ok := findState(country + "-" + routing.GeoCode(s)); ok {
		return country + "-" + routing.GeoCode(s), true
	}
	for line := range strings.Lines(statePoints) {
		code, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
		_, names, _ := strings.Cut(rest, " ")
		if strings.HasPrefix(code, string(country)+"-") &&
			slices.ContainsFunc(strings.Split(names, "|"), func(name string) bool { return strings.EqualFold(name, s) }) {
			return routing.GeoCode(code), true
		}
	}
	return "", false
}
