import{g as a,h as b}from"./chunk-S6VREF2R.js";import"./chunk-YIV7BVCE.js";export{b as Graph,a as pollMs};
