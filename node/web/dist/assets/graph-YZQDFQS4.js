import{g as a,h as b}from"./chunk-XYB2JRZC.js";import"./chunk-Z7LO4WRR.js";export{b as Graph,a as pollMs};
