import"./chunk-4LGVNLRJ.js";
