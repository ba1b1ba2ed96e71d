// Miller cylindrical projection, cropped in the far north and south.

export const width = 1000;
export const height = 460;

const radius = width / (2 * Math.PI);
const north = northing(80);

function northing(latitude) {
  return radius * 1.25 * Math.log(Math.tan(Math.PI / 4 + (0.4 * latitude * Math.PI) / 180));
}

// project converts a longitude and a latitude to map coordinates.
export function project(longitude, latitude) {
  return [((longitude + 180) / 360) * width, north - northing(latitude)];
}

// unproject is the inverse of project.
export function unproject(x, y) {
  const angle = Math.atan(Math.exp((north - y) / radius / 1.25)) - Math.PI / 4;
  return [(x / width) * 360 - 180, (angle * 180) / Math.PI / 0.4];
}
