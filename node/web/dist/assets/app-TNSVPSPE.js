import"./chunk-AA7COU4R.js";
