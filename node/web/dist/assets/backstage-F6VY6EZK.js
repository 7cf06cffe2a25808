import{a,b,c}from"./chunk-YEWSJQQN.js";import"./chunk-Z7LO4WRR.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
