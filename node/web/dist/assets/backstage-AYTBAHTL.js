import{a,b,c}from"./chunk-A4L53AUX.js";import"./chunk-AVRB36PD.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
