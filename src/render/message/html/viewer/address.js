// The state of the viewer as the fragment of its address: `#12:Topics[0].Name?api=Fetch&view=sequence`.

/** The start of the list's choices. A question mark before anything else belongs to the path. */
const CHOICES = /\?(?=(?:api|client|connection|text|errors|view|sort|scroll)=)/;

/** The number of the message, the path of the field, and the choices of the list. Each can be missing. */
const readAddress = (hash) => {
  const [place, query = ""] = hash.slice(1).split(CHOICES);
  const [, number, encoded] = /^(?:(\d+(?:\.\d+)?)(?::|$))?(.*)$/s.exec(place);
  let field = encoded;
  try {
    field = decodeURIComponent(encoded);
  } catch {
    // No field has this path, and the page says so.
  }
  return { number: number && Number(number), field, choices: Object.fromEntries(new URLSearchParams(query)) };
};

const addressOf = ({ number, field = "", choices = {} }) => {
  const place = [number, encodeURI(field).replaceAll("?", "%3F")].filter(Boolean).join(":");
  const query = String(new URLSearchParams(Object.entries(choices).filter(([, value]) => value)));
  return `#${place}${query && `?${query}`}`;
};
