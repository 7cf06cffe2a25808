import{Ha as r,Ia as o}from"./chunk-RINY3WI4.js";function t(){return r(o().state).door?.publicUrl??location.origin}export{t as a};
