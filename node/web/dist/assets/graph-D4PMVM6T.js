import{g as a,h as b}from"./chunk-SQVXTQ5W.js";import"./chunk-AA7COU4R.js";export{b as Graph,a as pollMs};
