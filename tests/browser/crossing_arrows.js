// Labels pairs of arrows that cross between two nodes' lines, at many slopes. Returns the pairs that lack a label.

const done = arguments[0];
const TEXTS = ["election ok", "promise"];

async function unlabelled() {
  const {drawLabels} = await import("/protocol/arrow_labels.js");
  const {LabelSpace} = await import("/protocol/label_space.js");
  const context = document.createElement("canvas").getContext("2d");
  context.font = "12px system-ui, sans-serif";
  const found = [];
  for (const down of [false, true]) {
    const point = (along, across) => (down ? [across, along] : [along, across]);
    for (let reach = 5; reach <= 200; reach += 5) {
      const drawn = [];
      context.fillText = (text) => drawn.push(text);
      const arrows = [[50, 180], [180, 50]].map(
          ([from, to], i) =>
              ({start: point(300 - reach, from), end: point(300 + reach, to), text: TEXTS[i], alpha: 1}));
      drawLabels(context, arrows, {lanes: [50, 180, 310], down, paper: "white", space: new LabelSpace()});
      if (drawn.length < TEXTS.length) found.push({down, reach, drawn});
    }
  }
  return found;
}
unlabelled().then(done, (error) => done({error: String(error)}));
